#include "server/services/jobs/settle_warnings.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/warnings/warning_table.h"
#include "queue/model/failure_record.h"
#include "server/api/call_warnings.h"
#include "server/api/warning_read.h"

namespace holdfast {
namespace {

// A worker that stops releases its jobs in the same way, but not so often.
constexpr uint32_t kPlainReleasesToWarn = 10;
constexpr absl::Duration kPlainReleasesApartMax = absl::Minutes(10);

// The libraries, which use slots, release like this only to stop or to snooze.
bool IsPlainRelease(const v1::ReleaseRequest& request, const ReleaseCommand& command) {
  return request.mode() == v1::RELEASE_MODE_UNSPECIFIED && !request.request_id_in_slot() &&
         command.delay.value_or(LogDuration()) == LogDuration() && !command.priority.has_value() &&
         command.hold == LogDuration() && command.hold_group == LogDuration();
}

SettleWarning ReportSettleWarning(const WarningKind& kind, std::string_view queue,
                                  const std::string& detail) {
  return std::make_shared<v1::CallWarning>(ReportWarning(kind, queue, detail));
}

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
  return ReportSettleWarning(
      kWarnLeaseExpired, view.queue,
      absl::StrCat("The lease ", lease.job.value(), ":", lease.token.value(), " expired ",
                   LeaseSpanText(found.now - *expiry), " ago. Leases of this job last ",
                   LeaseSpanText(view.job.lease), ", unless the worker asks for another length."));
}

}  // namespace

SettleWarnings::Facts SettleWarnings::FactsOf(const Settlement& settlement,
                                              const Command& command) {
  Facts facts = {
      .engine = settlement.engine, .call = settlement.call, .in_slot = command.request.in_slot()};
  const auto copy_leases = [&facts](const auto& body) {
    if constexpr (requires { body.leases; }) facts.leases = body.leases;
  };
  std::visit(copy_leases, command.body);
  if (const auto* complete = std::get_if<CompleteCommand>(&command.body)) {
    facts.leases = {complete->held};
  } else if (const auto* release = std::get_if<ReleaseCommand>(&command.body)) {
    facts.is_plain_release = IsPlainRelease(*settlement.release, *release);
  }
  return facts;
}

void SettleWarnings::Review(const Facts& facts, ExecuteResult&& result, Reviewed done) {
  const Outcome& outcome = result.outcome;
  if (!result.status.ok()) return done(std::move(result), nullptr);
  const auto read = [&](JobId job, auto warn) {
    const JobQuery query = {.job = job, .failures_max = kFailureSlots, .with_payload = false};
    AskForWarning(facts.engine, facts.call, query,
                  [warn, result = std::move(result), done = std::move(done)](
                      const QueryResult& found) mutable { done(std::move(result), warn(found)); });
  };
  const Releases most =
      facts.is_plain_release && !outcome.replayed ? CountReleases(outcome) : Releases();
  for (size_t i = 0; i < std::min(facts.leases.size(), outcome.items.size()); ++i) {
    const ItemOutcome& item = outcome.items[i];
    const LeaseRef lease = facts.leases[i];
    if (outcome.replayed && !facts.in_slot && item.job != JobId() && item.job != lease.job) {
      const std::string detail = absl::StrCat("Job ", lease.job.value(), " was not settled.");
      return done(std::move(result), ReportSettleWarning(kWarnRequestIdReused, "", detail));
    }
    if (item.code != OutcomeCode::kLeaseInvalid) continue;
    return read(lease.job,
                [lease](const QueryResult& found) { return WarnOfExpiredLease(lease, found); });
  }
  if (most.count < kPlainReleasesToWarn) return done(std::move(result), nullptr);
  read(most.job, [most](const QueryResult& found) {
    return ReportSettleWarning(
        kWarnReleaseRepeatsJob, found.jobs.empty() ? "" : found.jobs.front().queue,
        absl::StrCat("Job ", most.job.value(), " has been released ", most.count, " times."));
  });
}

SettleWarnings::Releases SettleWarnings::CountReleases(const Outcome& outcome) {
  const MonotonicTime now = MonotonicTime::Now();
  Releases most;
  absl::MutexLock lock(&mutex_);
  for (const ItemOutcome& item : outcome.items) {
    if (item.code != OutcomeCode::kOk) continue;
    Releases& seen = releases_[item.job.value() % releases_.size()];
    const bool continues = seen.job == item.job && now - seen.last <= kPlainReleasesApartMax;
    seen = {.job = item.job, .count = continues ? seen.count + 1 : 1, .last = now};
    if (seen.count > most.count) most = seen;
  }
  return most;
}

}  // namespace holdfast
