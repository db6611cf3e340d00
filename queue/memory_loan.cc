#include "queue/memory_loan.h"

#include <algorithm>

#include "queue/machine_parts.h"

namespace holdfast {
namespace {

constexpr size_t kLoanSamplesMax = 64;
constexpr SetKind kLoanJobSets[] = {SetKind::kReady, SetKind::kDelayed, SetKind::kReserved,
                                    SetKind::kBuried};

size_t LoanMembersOf(const QueueState& queue, SetKind kind) {
  const PagedSet* const set = queue.FindSet(kind);
  return set == nullptr ? 0 : set->total();
}

template <class Id>
void AppendLentRows(const PagedSet* set, std::vector<Id>* ids) {
  if (set == nullptr) return;
  for (const SetKey& member : set->tree()) ids->emplace_back(member.id);
}

}  // namespace

std::optional<QueueId> MemoryLoan::FindApplicant(const std::vector<GroupId>& changed) const {
  const size_t window = parts_->windows.limits().window_jobs_max;
  std::optional<QueueId> applicant;
  for (size_t i = 0; i < changed.size(); i += changed.size() / kLoanSamplesMax + 1) {
    const GroupNode* const group = parts_->tables.groups.Find(changed[i]);
    if (group == nullptr) continue;
    const QueueState* const queue = parts_->tables.queues.Find(group->record.queue);
    if (queue == nullptr || LoanMembersOf(*queue, SetKind::kGroups) <= window) continue;
    // The keys would stay with their jobs, and no budget counts them.
    if (LoanMembersOf(*queue, SetKind::kDedup) > window) continue;
    applicant = queue->record.id;
    if (applicant == parts_->windows.borrower()) break;
  }
  return applicant;
}

size_t MemoryLoan::RowsWith(std::optional<QueueId> borrower) const {
  const size_t share = parts_->windows.limits().hot_jobs_max;
  const size_t hot = parts_->tables.jobs.size() + parts_->tables.groups.size();
  if (!borrower.has_value()) return std::min(hot, share);
  const QueueState& queue = *parts_->tables.queues.Find(*borrower);
  size_t rows = LoanMembersOf(queue, SetKind::kGroups);
  for (const SetKind kind : kLoanJobSets) rows += LoanMembersOf(queue, kind);
  return rows + std::min<size_t>(hot - queue.hot_jobs, share);
}

void MemoryLoan::LendTo(std::optional<QueueId> borrower, std::vector<JobId>* jobs,
                        std::vector<GroupId>* groups) {
  const std::optional<QueueId> former = parts_->windows.borrower();
  parts_->windows.set_borrower(borrower);
  if (!former.has_value() || former == borrower) return;
  const QueueState* const queue = parts_->tables.queues.Find(*former);
  if (queue == nullptr) return;
  // A job that was sent to the back has another id than its place. The flush's last part evicts it.
  for (const SetKind kind : kLoanJobSets) AppendLentRows(queue->FindSet(kind), jobs);
  AppendLentRows(queue->FindSet(SetKind::kGroups), groups);
}

}  // namespace holdfast
