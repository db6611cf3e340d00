// Finds the warnings and guards of one PutSchedule, between the editor's read and its write. If a
// read fails that a guard depends on, the call fails too.
//
// A new schedule counts as a forgotten move if exactly one other queue that the caller may inspect
// has its name, with the same job, and the queues are not siblings. The search covers this node's
// replicas, so it waits for no other node, and may miss a schedule in a placed cluster.
// It counts as a forgotten rename if it has a twin among the first 100 schedules of its own queue.
//
// Thread-safety: its steps run one after another, on any thread.
// Ownership: shared with its reads. The engines outlive it.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_REVIEW_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_REVIEW_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/engine/engine.h"
#include "server/services/schedule/schedule_editor.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {

class NodeEngine;

class ScheduleReview : public std::enable_shared_from_this<ScheduleReview> {
 public:
  ScheduleReview(NodeEngine* node, Engine* engine, const rpc::Call* call)
      : node_(node), engine_(engine), call_(call) {}

  // As ScheduleEdit::review. `done` gets WARNING_REJECTED, the error of a read, or nothing.
  void Run(const EditedSchedule& draft, ScheduleVerdict done);
  // Those of the last run.
  const CallWarnings& warnings() const { return warnings_; }

 private:
  // Calls `next` unless the read fails and `is_needed`.
  void Read(Query query, bool is_needed, void (ScheduleReview::*next)(const QueryResult&));
  void OnQueue(const QueryResult& read);
  void OnNeighbours(const QueryResult& read);
  void OnNamesakes(std::vector<std::string> queues);
  void OnOther(const QueryResult& read);
  void End() { std::exchange(done_, nullptr)(warnings_.Rejection()); }

  NodeEngine* const node_;
  Engine* const engine_;
  const rpc::Call* const call_;
  EditedSchedule draft_;
  ScheduleSpec spec_;  // points into draft_
  ScheduleVerdict done_;
  CallWarnings warnings_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_REVIEW_H_
