// Which jobs have changed since the last drain, and where they were before.
//
// Thread-safety: thread-compatible. Each node that is marked stays where it is until Removed() or
// the next drain.

#ifndef HOLDFAST_QUEUE_TABLES_JOB_CHANGES_H_
#define HOLDFAST_QUEUE_TABLES_JOB_CHANGES_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/change_sink.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/workflow.h"
#include "queue/tables/job_table.h"

namespace holdfast {

class JobChanges {
 public:
  // A job that is new since the last drain.
  void Created(JobNode* node) { Add(node).created = true; }
  // Call before a job changes; only the first call since the last drain notes its places.
  void Changing(JobNode* node) {
    if (node->change == 0) Add(node).before = PlacesOf(node->job);
  }
  // The same for a caller that has PlacesOf(node->job).
  void Changing(JobNode* node, const JobPlaces& places) {
    if (node->change == 0) Add(node).before = places;
  }
  // The job is about to leave memory for good. REQUIRES: it is marked as created or changing.
  void Removed(JobNode* node);
  void Recorded(JobId id, FailureRecord record);
  // nullopt: its note is gone.
  void Noted(JobId id, std::optional<JobNote> note) { notes_.push_back({id, std::move(note)}); }
  void Stepped(JobId id, uint32_t number, StepRow row) {
    steps_.push_back({id, number, std::move(row)});
  }
  // The job stays, and its next step has the number 0.
  void DroppedSteps(JobId id, uint32_t count) { steps_.push_back({id, count, std::nullopt}); }

  // Reports each changed job with its latest state, then the changes of the rows beside the jobs.
  void Drain(ChangeSink* sink);
  // CHECKs that a node that counts as changed has its entry here.
  void CheckNode(const JobNode& node) const;

 private:
  struct Change {
    JobId id;
    JobNode* node = nullptr;  // nullptr: gone
    bool created = false;     // since the last drain; `before` counts otherwise
    JobPlaces before;
  };

  struct SlotChange {
    JobId id;
    uint32_t slot = 0;
    std::optional<FailureRecord> record;  // nullopt: gone
  };

  struct NoteChange {
    JobId id;
    std::optional<JobNote> note;
  };

  struct StepChange {
    JobId id;
    uint32_t number = 0;
    std::optional<StepRow> row;  // nullopt: all rows below `number` are gone
  };

  Change& Add(JobNode* node) {
    Change& change = changes_.emplace_back();
    change.id = node->job.id;
    change.node = node;
    node->change = static_cast<uint32_t>(changes_.size());
    return change;
  }

  std::vector<Change> changes_;
  std::vector<SlotChange> slot_changes_;
  std::vector<NoteChange> notes_;
  std::vector<StepChange> steps_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_JOB_CHANGES_H_
