#include "server/services/jobs/settle_warnings.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/warnings/warning_table.h"
#include "queue/model/failure_record.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/api/warning_read.h"

namespace holdfast {
namespace {

std::string LeaseSpanText(LogDuration span) {
  return absl::FormatDuration(absl::Milliseconds(std::max<int64_t>(span.micros() / 1000, 1)));
}

// nullopt if the lease ended in another way, or the job no longer has its failure record.
std::optional<LogTime> ExpiryOfLease(LeaseToken token, const JobView& view, LogTime now) {
  const Job& job = view.job;
  if (job.state == JobState::kReserved && job.token == token) {
    return job.due <= now ? std::optional(job.due) : std::nullopt;
  }
  // Each later hand-out has raised both the token and the attempts, unless it was not delivered.
  const uint64_t last_token = job.token.value() - job.undelivered;
  if (token.value() > last_token || last_token - token.value() >= job.attempts) return std::nullopt;
  const uint64_t attempt = job.attempts - (last_token - token.value());
  // A kick resets the attempts, so the newest record counts.
  const auto record = std::find_if(view.failures.rbegin(), view.failures.rend(),
                                   [attempt](const auto& one) { return one.attempt == attempt; });
  if (record == view.failures.rend() || record->cause != FailureCause::kLeaseExpired) {
    return std::nullopt;
  }
  return record->time;
}

SettleWarning WarnOfExpiredLease(const LeaseRef& lease, const QueryResult& found) {
  if (found.jobs.empty()) return nullptr;
  const JobView& view = found.jobs.front();
  const std::optional<LogTime> expiry = ExpiryOfLease(lease.token, view, found.now);
  if (!expiry.has_value()) return nullptr;
  return std::make_shared<v1::CallWarning>(ReportWarning(
      kWarnLeaseExpired, view.queue,
      absl::StrCat("The lease ", lease.job.value(), ":", lease.token.value(), " expired ",
                   LeaseSpanText(found.now - *expiry), " ago. Leases of this job last ",
                   LeaseSpanText(view.job.lease), ", unless the worker asks for another length.")));
}

}  // namespace

LeaseRefs LeasesSettledBy(const Command& command) {
  if (const auto* complete = std::get_if<CompleteCommand>(&command.body)) return {complete->held};
  const auto leases_of = []([[maybe_unused]] const auto& body) -> LeaseRefs {
    if constexpr (requires { body.leases; }) return body.leases;
    return {};
  };
  return std::visit(leases_of, command.body);
}

void ReviewSettlement(const WatchedSettlement& settlement, ExecuteResult&& result,
                      absl::AnyInvocable<void(ExecuteResult&&, SettleWarning)> done) {
  if (!result.status.ok()) return done(std::move(result), nullptr);
  const LeaseRefs& leases = settlement.leases;
  if (!settlement.in_slot) {
    const auto job_at = [&leases](size_t place) { return leases[place].job; };
    RefuseItemsOfOtherJobs(leases.size(), job_at, &result.outcome);
  }
  const auto& items = result.outcome.items;
  const auto* const late = std::ranges::find(items, OutcomeCode::kLeaseInvalid, &ItemOutcome::code);
  const auto place = static_cast<size_t>(late - items.begin());
  if (place >= std::min(items.size(), leases.size())) return done(std::move(result), nullptr);
  const LeaseRef lease = leases[place];
  const JobQuery query = {.job = lease.job, .failures_max = kFailureSlots, .with_payload = false};
  AskForWarning(settlement.engine, settlement.call, query,
                [lease, result = std::move(result),
                 done = std::move(done)](const QueryResult& found) mutable {
                  done(std::move(result), WarnOfExpiredLease(lease, found));
                });
}

}  // namespace holdfast
