// Groups as their jobs come, move and go. Applies the rules of group_rules.h, and keeps the ordered
// sets, hashes, deadlines and change lists in step.
//
// Leave() and the changes of a state do not place the group: Enter() or Place() must follow. So a
// job that moves from one state to another gives its group no turn in between.
//
// REQUIRES, throughout: the queue is marked as changed, and has groups (but for FindOrCreate).
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_COMMANDS_JOB_GROUPS_H_
#define HOLDFAST_QUEUE_COMMANDS_JOB_GROUPS_H_

#include <string_view>

#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/paging/windows.h"
#include "queue/tables/globals.h"
#include "queue/tables/group_table.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/tables.h"

namespace holdfast {

class JobGroups {
 public:
  JobGroups(const Globals* globals, Tables* tables, Windows* windows)
      : globals_(globals), tables_(tables), windows_(windows) {}

  // The group of that name. A new one gets the id of `job`, and must get a job or overrides next.
  // REQUIRES: a group of that name is in memory if there is one.
  GroupId FindOrCreate(QueueState* queue, std::string_view name, JobId job);

  // --- Any job of the queue, with or without a group.
  // It has been counted in its new state.
  void Enter(QueueState* queue, const Job& job);
  void Leave(QueueState* queue, const Job& job);
  // It has left its state to be handed out, which spends its group's turn. True if that has also
  // spent a token of its group.
  bool HandOut(QueueState* queue, const Job& job);

  // --- A group that is in memory.
  // Its state, to be changed.
  GroupState& Change(QueueState* queue, GroupId group);
  void Hold(QueueState* queue, GroupId group, LogTime until);
  // Gives it the places that its state calls for. It may end, and with the last one
  // `queue->groups`.
  void Place(QueueState* queue, GroupId group);
  // Replaces its overrides, and places it.
  void Override(QueueState* queue, GroupId group, const GroupOverrides& overrides);

  // --- All groups of a queue. Each of these begins a review (GroupTotals).
  void OptionsChanged(QueueState* queue);
  void EndHolds(QueueState* queue);
  // All jobs of a state have ended.
  void Purged(QueueState* queue, JobState state);

  // The queue is being deleted, and has no jobs left. Its groups wait in PurgedSets.
  void EndAll(QueueState* queue);
  // Collects the member of such a set at `place`.
  void RemovePurged(const SetRef& ref, SetKey place);

 private:
  GroupNode* BeginChange(QueueState* queue, GroupId group);
  void MoveInSets(QueueState* queue, GroupNode* node);
  void Remove(QueueState* queue, GroupNode* node);
  GroupTotals& Review(QueueState* queue);

  const Globals* const globals_;
  Tables* const tables_;
  Windows* const windows_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_JOB_GROUPS_H_
