#include "server/services/jobs/work_outbox.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "server/api/call_warnings.h"
#include "server/api/message_job.h"
#include "server/api/stack_arena.h"
#include "server/api/validation.h"
#include "server/api/wire_fields.h"

namespace holdfast {
namespace {

// What the fields of a job or a result take beside a payload, roughly.
constexpr size_t kWorkItemBytesHint = 96;

// Moves items from the front of `from` to `to` for as long as `more(item)` says so.
template <class T, class More>
void MoveWhile(std::vector<T>* from, std::vector<T>* to, More more) {
  auto end = from->begin();
  while (end != from->end() && more(*end)) ++end;
  if (end == from->end() && to->empty()) {
    to->swap(*from);
    return;
  }
  to->insert(to->end(), std::make_move_iterator(from->begin()), std::make_move_iterator(end));
  from->erase(from->begin(), end);
}

HandOut TakeJob(size_t place, WorkOutbox* outbox) {
  HandOut taken = outbox->hand_out.SplitOff(place);
  outbox->hand_out.Append(taken.SplitOff(1));
  outbox->jobs.erase(outbox->jobs.begin() + static_cast<ptrdiff_t>(place));
  return taken;
}

void FillResult(const WorkOutbox::Settled& settled, LogDuration shift, v1::SettlementResult* out) {
  const WorkOutbox::Settling& settling = settled.settling;
  out->set_sequence(settling.sequence);
  if (settled.refused.has_value()) {
    settled.refused->Fill(out->mutable_error());
  } else if (const auto failure = WholeFailure(settled.result, settling.leases)) {
    failure->Fill(out->mutable_error());
  } else {
    FillLeaseResults(settling.kind, settled.result, shift, out->mutable_results());
    out->set_replayed(settled.result.outcome.replayed);
    if (settling.adds_steps) out->set_step_count(settled.result.outcome.number.steps());
  }
}

bool IsPlainDeletion(const WorkOutbox::Settled& settled) {
  const Outcome& outcome = settled.result.outcome;
  const auto is_ok = [](const ItemOutcome& item) {
    return item.code == OutcomeCode::kOk && !item.deduplicated;
  };
  return settled.settling.kind == SettleKind::kDelete && !settled.refused.has_value() &&
         !outcome.replayed && std::ranges::all_of(outcome.items, is_ok) &&
         !WholeFailure(settled.result, settled.settling.leases).has_value();
}

void AppendSettlementResult(const WorkOutbox::Settled& settled, LogDuration shift,
                            std::string* out) {
  constexpr int kField = v1::WorkResponse::kResultsFieldNumber;
  if (!IsPlainDeletion(settled)) {
    StackArena arena;
    auto* const result = arena.New<v1::SettlementResult>();
    FillResult(settled, shift, result);
    return AppendMessageField(kField, *result, out);
  }
  // The result of each lease is an empty message, which takes a tag and the length 0.
  constexpr char kEmptyTag = v1::SettlementResult::kResultsFieldNumber << 3 | 2;
  char buffer[WireFields::kFieldBytesMax];
  WireFields head(buffer);
  head.Number(v1::SettlementResult::kSequenceFieldNumber, settled.settling.sequence);
  const size_t empty_bytes = 2 * settled.settling.leases;
  AppendFieldStart(kField, head.bytes().size() + empty_bytes, out);
  out->append(head.bytes()).append(empty_bytes, '\0');
  for (size_t i = out->size() - empty_bytes; i < out->size(); i += 2) (*out)[i] = kEmptyTag;
}

void FillCancelled(const WorkOutbox::CancelledLease& lease, v1::CancelledLease* out) {
  out->mutable_lease()->set_job_id(lease.job.value());
  out->mutable_lease()->set_token(lease.token.value());
  out->set_reason(lease.reason);
  out->set_lease_continues(lease.continues);
}

// The fields that follow the results.
void AppendWorkNotices(const WorkOutbox& outbox, std::string* out) {
  const auto is_quiet = [](const WorkOutbox::Settled& one) {
    return one.result.outcome.warnings.empty() && one.warning == nullptr;
  };
  if (outbox.cancelled.empty() && !outbox.drain.has_value() && !outbox.pushing_stopped &&
      outbox.warnings.empty() && std::ranges::all_of(outbox.settled, is_quiet)) {
    return;
  }
  StackArena arena;
  auto* const notices = arena.New<v1::WorkResponse>();
  for (const auto& lease : outbox.cancelled) FillCancelled(lease, notices->add_cancelled());
  if (outbox.drain.has_value()) {
    FillSpan(LogDuration::Micros(absl::ToInt64Microseconds(*outbox.drain)),
             notices->mutable_drain()->mutable_remaining());
  }
  notices->set_pushing_stopped(outbox.pushing_stopped);
  for (const v1::CallWarning& warning : outbox.warnings) *notices->add_warnings() = warning;
  for (const WorkOutbox::Settled& one : outbox.settled) {
    FillWarnings(one.result.outcome.warnings, notices->mutable_warnings());
    if (one.warning != nullptr) AppendWarning(*one.warning, notices->mutable_warnings());
  }
  notices->AppendToString(out);
}

}  // namespace

bool WorkOutbox::empty() const {
  return !settlements_max && !pushing_stopped && !drain && jobs.empty() && settled.empty() &&
         cancelled.empty() && warnings.empty();
}

bool WorkOutbox::Withdraw(const LeaseRef& lease) {
  const auto found = std::ranges::find_if(jobs, [&lease](const GrantedJob& one) {
    return one.grant.job.id == lease.job && one.grant.job.token == lease.token;
  });
  if (found == jobs.end()) return false;
  TakeJob(static_cast<size_t>(found - jobs.begin()), this).MarkDelivered();  // nothing to give back
  return true;
}

HandOut WorkOutbox::TakeEnded(MonotonicTime now) {
  HandOut ended;
  // The jobs of one reserve share their moment.
  MonotonicTime at = now;
  LogDuration passed;
  for (size_t i = jobs.size(); i-- > 0;) {
    GrantedJob& job = jobs[i];
    if (job.at != at) {
      at = job.at;
      passed = LogDuration::Micros(absl::ToInt64Microseconds(now - at));
    }
    job.at = now;
    job.now = job.now + passed;
    if (IsTooLateToDeliver(job.grant.job, job.now)) ended.Append(TakeJob(i, this));
  }
  return ended;
}

void WorkOutbox::MoveMessageTo(WorkOutbox* message) {
  message->settlements_max = std::exchange(settlements_max, std::nullopt);
  if (message->settlements_max.has_value()) message->stream_key = std::move(stream_key);
  message->pushing_stopped = std::exchange(pushing_stopped, false);
  message->drain = std::exchange(drain, std::nullopt);
  message->warnings = std::exchange(warnings, {});
  message->jobs.clear();
  message->settled.clear();
  message->cancelled.clear();
  size_t bytes = 0;
  size_t jobs_taken = 0;
  MoveWhile(&jobs, &message->jobs, [&](const GrantedJob& job) {
    bytes += job.payload.bytes.size() + (job.step_rows.empty() ? 0 : job.grant.job.kin.step_bytes);
    return jobs_taken++ == 0 || (bytes <= kPayloadBytesMax && jobs_taken <= kJobsPerMessageMax);
  });
  message->hand_out = std::move(hand_out);
  hand_out = message->hand_out.SplitOff(message->jobs.size());
  size_t results = 0;
  MoveWhile(&settled, &message->settled, [&](const Settled& one) {
    const bool room = results < kResultsPerMessageMax;
    results += one.settling.leases;
    return room;
  });
  size_t notices = 0;
  MoveWhile(&cancelled, &message->cancelled,
            [&](const CancelledLease&) { return notices++ < kResultsPerMessageMax; });
}

absl::Status WorkOutbox::Encode(LogDuration shift, std::string* out, HandOut* left_out) {
  size_t bytes = 0;
  for (const GrantedJob& job : jobs) {
    bytes += job.payload.bytes.size() + job.grant.queue.size() + kWorkItemBytesHint;
  }
  for (const Settled& one : settled) bytes += 2 * one.settling.leases + kWorkItemBytesHint;
  out->reserve(out->size() + bytes);
  if (settlements_max.has_value()) {
    v1::WorkWindow window;
    window.set_settlements_max(*settlements_max);
    window.set_credits_max(kCreditsMax);
    window.set_skips_queues(true);
    window.set_adds_steps(true);
    window.set_stream_key(stream_key);
    AppendMessageField(v1::WorkResponse::kWindowFieldNumber, window, out);
  }
  absl::Status status;
  for (size_t i = 0; i < jobs.size(); ++i) {
    const GrantedJob& job = jobs[i];
    status = AppendGrant(v1::WorkResponse::kJobsFieldNumber, job.grant, job.payload, job.step_rows,
                         job.now, shift, out);
    if (status.ok()) continue;
    jobs.resize(i);
    *left_out = hand_out.SplitOff(i);
    break;
  }
  for (const Settled& one : settled) AppendSettlementResult(one, shift, out);
  AppendWorkNotices(*this, out);
  return status;
}

}  // namespace holdfast
