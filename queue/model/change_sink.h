// How the machine reports the rows that it changed.

#ifndef HOLDFAST_QUEUE_MODEL_CHANGE_SINK_H_
#define HOLDFAST_QUEUE_MODEL_CHANGE_SINK_H_

#include <cstdint>
#include <string_view>

#include "base/types.h"
#include "queue/model/failure_record.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/records.h"
#include "queue/model/workflow.h"

namespace holdfast {

// Receives what an entry changed, each thing once with its latest state.
class ChangeSink {
 public:
  virtual ~ChangeSink() = default;
  // `before`: its places as of the last drain, nullptr if it is new since; `after`: nullptr if it
  // is gone. Never both nullptr (enqueued and deleted within one drain is not reported).
  virtual void JobChanged(JobId id, const JobPlaces* before, const Job* after) = 0;
  // One slot of a job's failure records; nullptr: gone with its job. Called after all JobChanged
  // calls of the drain, once for each change, in order.
  virtual void FailureChanged(JobId id, uint32_t slot, const FailureRecord* after) = 0;
  // A job's note; nullptr: gone. Called as FailureChanged is, and only with nullptr if it had one.
  virtual void NoteChanged(JobId id, const JobNote* after) = 0;
  // A job has a further step, or has lost all its `count` steps. Called as FailureChanged is.
  virtual void StepAdded(JobId /*id*/, uint32_t /*number*/, const StepRow& /*row*/) {}
  virtual void StepsGone(JobId /*id*/, uint32_t /*count*/) {}
  // nullptr: gone. Counters and options; written whole.
  virtual void QueueChanged(QueueId id, const QueueRecord* after) = 0;
  virtual void DedupChanged(QueueId queue, std::string_view key, const DedupRecord* before,
                            const DedupRecord* after) = 0;
  // `before`: as in JobChanged. Of a group that no longer exists, only the id, the queue and the
  // name count. A group that ends is reported before the next one of its name.
  virtual void GroupChanged(const GroupRecord& group, const GroupPlaces* before, bool exists) = 0;
  // Any other row: globals, holders, node floors, requests, sessions, graves, cluster record.
  virtual void RowChanged(const SmallRowKey& key, const SmallRow* after) = 0;
  // A request whose key had no row at the last drain. Later changes come through RowChanged.
  virtual void RequestAdded(const RequestKey& key, const RequestRow& row) {
    const SmallRow whole(row);
    RowChanged(key, &whole);
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_CHANGE_SINK_H_
