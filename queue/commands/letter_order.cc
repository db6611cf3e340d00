#include "queue/commands/letter_order.h"

#include <cstddef>
#include <cstdint>
#include <numeric>

#include "absl/container/btree_map.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/group_rules.h"
#include "queue/tables/group_table.h"
#include "queue/tables/paged_set.h"

namespace holdfast {
namespace {

// Below kLevelOfPushReceipts, the letter of a push loses its statuses if it waits.
bool KeepsLetterOrder(const QueueRecord& queue, const Job& letter) {
  return HasGroup(letter) && queue.options.group_runs && queue.push == nullptr &&
         !MutantIs(Mutant::kLettersLeaveByTimeout);
}

// NeedFirst would fetch a whole window for each group.
void NeedFirstOfGroup(SetRef ref, GroupId group, const PagedSet& set, uint64_t wanted,
                      Needs* needs) {
  if (set.Has(wanted)) return;
  ref.group = group;
  const size_t limit = wanted - set.prefix();
  needs->scans.push_back({.set = ref, .from = set.window_end(), .limit = limit});
}

}  // namespace

bool MustAwaitTurn(const QueueState& queue, const Job& letter, const MachineParts& machine) {
  if (!KeepsLetterOrder(queue.record, letter) || machine.globals.level() < kLevelOfLetterOrder) {
    return false;
  }
  const GroupState group =
      CurrentStateOf(machine.tables.groups.Find(letter.group)->record, *queue.record.groups);
  return std::accumulate(group.counts.begin(), group.counts.end(), uint64_t{0}) > 1;
}

bool IsBehindLiveJob(const QueueState& queue, const Job& letter, const MachineParts& machine) {
  if (!KeepsLetterOrder(queue.record, letter)) return false;
  const GroupNode* const node = machine.tables.groups.Find(letter.group);
  if (node == nullptr) return false;
  const GroupState group = CurrentStateOf(node->record, *queue.record.groups);
  const SetKey place = ReadyKeyOf(letter);
  // A job that was reserved before the queue had runs counts as an earlier one.
  if (group.jobs_in(JobState::kReserved) > group.run.size()) return true;
  if (!group.run.empty() && group.run.front() < place) return true;
  // The buried letter stops its group, so a job that is not reserved would never end.
  if (queue.record.options.group_failure == GroupFailure::kStop) return false;
  const PagedSet::Tree& ready = node->ready.tree();
  return group.retries > 0 || (!ready.empty() && *ready.begin() < place);
}

bool IsLettersTurn(const QueueState& queue, const Job& letter, const MachineParts& machine) {
  if (!KeepsLetterOrder(queue.record, letter)) return true;
  if (MutantIs(Mutant::kHeldLetterNeverLeaves)) return false;
  const GroupNode& node = *machine.tables.groups.Find(letter.group);
  CHECK(!node.ready.HeadUnknown() && !node.buried.HeadUnknown());
  const bool is_next =
      node.buried.First()->id == letter.id.value() || MutantIs(Mutant::kLetterPassesLetter);
  return is_next && !IsBehindLiveJob(queue, letter, machine);
}

void NeedLetterOrder(const MoveCommand& command, const MachineParts& machine, Needs* needs) {
  const QueueState* const queue = machine.tables.queues.Find(command.queue);
  if (queue == nullptr) return;
  absl::btree_map<GroupId, uint64_t> letters;
  for (const MoveCommand::Move& move : command.moves) {
    const JobNode* const node = machine.tables.jobs.Find(move.job);
    if (node == nullptr || machine.tables.queues.FindOwner(node->job) != queue) continue;
    const Job& job = node->job;
    if (job.awaits_outbox && KeepsLetterOrder(queue->record, job)) ++letters[job.group];
  }
  for (const auto& [group, count] : letters) {
    const GroupNode& node = *machine.tables.groups.Find(group);
    NeedFirstOfGroup(queue->ref(SetKind::kGroupReady), group, node.ready, 1, needs);
    NeedFirstOfGroup(queue->ref(SetKind::kGroupBuried), group, node.buried, count, needs);
  }
}

}  // namespace holdfast
