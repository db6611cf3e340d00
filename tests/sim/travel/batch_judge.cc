#include "tests/sim/travel/batch_judge.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

BatchJudge::FollowUp FollowUpOf(const AddressedJob& job) {
  return {std::string(job.queue), std::string(DecodePayload(job.payload).value().body)};
}

std::string CountsText(const BatchCounts& counts) {
  return absl::StrCat(counts.total, " jobs, ", counts.done, " done, ", counts.failed, " failed, ",
                      counts.cancelled, " cancelled");
}

}  // namespace

std::vector<BatchJudge::FollowUp> BatchJudge::Batch::DueFollowUps() const {
  std::vector<FollowUp> due;
  if (!on_success.body.empty() && !cancelled && counts.done == counts.total)
    due.push_back(on_success);
  if (!on_end.body.empty()) due.push_back(on_end);
  return due;
}

void BatchJudge::Member::Join(Batch* batch) {
  *this = {.awaited_by = batch};
  if (batch != nullptr) ++batch->counts.total;
}

void BatchJudge::Member::Bury() {
  const bool is_reachable = cancelled_with() != nullptr;
  if (awaited_by != nullptr) {
    failed_in = std::exchange(awaited_by, nullptr);
    ++failed_in->counts.failed;
  }
  follows_cancel = is_reachable && failed_in->strict;
  is_spared = false;
}

bool BatchJudge::Member::Kick(LogTime created) {
  // A job that is kicked after a cancel is meant to run.
  follows_cancel = false;
  if (failed_in == nullptr || failed_in->ended() || failed_in->cancelled) return false;
  --failed_in->counts.failed;
  *this = {.awaited_by = failed_in,
           .is_spared = !failed_in->strict && created < failed_in->created};
  return true;
}

void BatchJudge::Member::Leave(MemberEnd end) {
  Batch* const batch = std::exchange(*this, {}).awaited_by;
  if (batch == nullptr) return;
  BatchCounts& counts = batch->counts;
  ++(end == MemberEnd::kDone     ? counts.done
     : end == MemberEnd::kFailed ? counts.failed
                                 : counts.cancelled);
}

bool BatchJudge::Member::is_batch_cancelled() const {
  const Batch* const batch = cancelled_with();
  return batch != nullptr && batch->cancelled && !batch->dropped;
}

BatchJudge::Batch* BatchJudge::Find(std::string_view queue, std::string_view name) {
  for (Batch& batch : batches_) {
    if (!batch.dropped && batch.queue == queue && batch.name == name) return &batch;
  }
  return nullptr;
}

BatchJudge::Batch* BatchJudge::OnEnqueue(std::string_view queue, const BatchChange& change,
                                         const Outcome& outcome, LogTime now) {
  Batch* batch = Find(queue, change.name);
  const bool closed = batch != nullptr && batch->closed;
  if (closed ? !outcome.items.empty() : outcome.code == OutcomeCode::kBatchClosed) {
    checker_->Fail("only open batches take jobs", std::string(change.name));
  }
  // A whole enqueue that is refused neither opens nor changes its batch.
  if (closed || (outcome.items.empty() && outcome.code != OutcomeCode::kOk)) return nullptr;
  if (batch == nullptr) {
    batch = &batches_.emplace_back(
        Batch{.queue = std::string(queue), .name = std::string(change.name), .created = now});
  }
  if (!change.on_success.empty())
    batch->on_success = FollowUpOf(DecodeAddressedJob(change.on_success).value());
  if (!change.on_end.empty()) batch->on_end = FollowUpOf(DecodeAddressedJob(change.on_end).value());
  batch->strict |= change.strict;
  batch->closed = change.close && outcome.code == OutcomeCode::kOk;
  return batch;
}

void BatchJudge::OnCancel(const CancelBatchCommand& command) {
  Batch* const batch = Find(command.queue, command.name);
  if (batch != nullptr && !batch->ended()) batch->closed = batch->cancelled = true;
}

void BatchJudge::OnQueueDeleted(std::string_view queue) {
  for (Batch& batch : batches_) batch.dropped |= batch.queue == queue;
}

const BatchJudge::Batch* BatchJudge::OnFinish(const FinishBatchCommand& command) {
  Batch* batch = nullptr;
  std::vector<FollowUp> added;
  for (const AddressedJob& job : command.follow_ups) {
    const std::string_view provenance = DecodePayload(job.payload).value().provenance;
    const std::optional<EndedBatch> told = DecodeProvenance(provenance).value().ended_batch;
    batch = told.has_value() ? Find(told->queue, told->name) : nullptr;
    if (!told.has_value() || batch == nullptr) break;
    if (batch->followed) checker_->Fail("a batch's follow-up comes once", batch->name);
    if (!batch->ended()) {
      checker_->Fail(
          "no follow-up is early",
          absl::StrCat(batch->name, batch->closed ? " is closed: " : " is open: ",
                       CountsText(batch->counts), ", ", batch->arriving, " on their way"));
    }
    JudgeCounts(*batch, told->counts);
    if (told->cancel_requested != batch->cancelled)
      checker_->Fail("a batch tells of its cancel", batch->name);
    added.push_back(FollowUpOf(job));
  }
  if (batch == nullptr) {
    checker_->Fail("a follow-up names its batch", absl::StrCat("batch ", command.batch.value()));
    return nullptr;
  }
  const auto same = [](const FollowUp& a, const FollowUp& b) {
    return a.queue == b.queue && a.body == b.body;
  };
  const std::vector<FollowUp> due = batch->DueFollowUps();
  if (!std::is_permutation(due.begin(), due.end(), added.begin(), added.end(), same)) {
    checker_->Fail(
        "a batch adds the right follow-ups",
        absl::StrCat(batch->name, " adds ", added.size(), ", and ", due.size(), " are due"));
  }
  batch->followed = true;
  stats_->batch_follow_ups += added.size();
  return batch;
}

void BatchJudge::JudgeCounts(const Batch& batch, const BatchCounts& counts) {
  const BatchCounts& right = batch.counts;
  if (counts.total == right.total && counts.done == right.done &&
      counts.pending() == right.pending() && counts.failed >= right.failed &&
      counts.failed <= right.failed + batch.overdue) {
    return;
  }
  checker_->Fail("a batch counts each job once",
                 absl::StrCat(batch.name, " has ", CountsText(counts), ", and should have ",
                              CountsText(right)));
}

const BatchJudge::Batch* BatchJudge::Owing(
    absl::FunctionRef<bool(const Batch&, const std::string& queue)> is_blocked) const {
  for (const Batch& batch : batches_) {
    if (batch.dropped || batch.followed || !batch.ended()) continue;
    const std::vector<FollowUp> due = batch.DueFollowUps();
    const auto is_excepted = [&](const FollowUp& job) { return is_blocked(batch, job.queue); };
    if (!due.empty() && std::none_of(due.begin(), due.end(), is_excepted)) return &batch;
  }
  return nullptr;
}

void BatchJudge::JudgeList(const std::vector<BatchRow>& rows) {
  const auto kept = std::count_if(batches_.begin(), batches_.end(),
                                  [](const Batch& batch) { return !batch.dropped; });
  if (rows.size() != static_cast<size_t>(kept)) {
    checker_->Fail("batches are kept", absl::StrCat(rows.size(), " of ", kept, " are listed"));
  }
  for (const BatchRow& row : rows) {
    const Batch* const batch = Find(row.queue, row.name);
    if (batch == nullptr) return checker_->Fail("batches are kept", row.name + " is unknown");
    JudgeCounts(*batch, row.counts);
    if (row.state != (batch->closed ? BatchState::kFinished : BatchState::kOpen)) {
      checker_->Fail("exactly the closed batches finish",
                     absl::StrCat(row.name, " is in state ", static_cast<int>(row.state)));
    }
    ++stats_->batches;
  }
}

}  // namespace holdfast::sim
