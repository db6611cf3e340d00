#include "client/lease_reports.h"

#include <algorithm>
#include <iterator>

#include "absl/synchronization/notification.h"
#include "client/status.h"

namespace holdfast {
namespace {

constexpr size_t kLeaseReportsMax = 16;
constexpr absl::Duration kRepeatLeaseReportFor = absl::Minutes(10);
constexpr absl::Duration kLeaseReportPauseMin = absl::Milliseconds(50);
constexpr absl::Duration kLeaseReportPauseMax = absl::Seconds(5);
constexpr absl::Duration kFlushLeaseReportsWithin = absl::Milliseconds(500);
constexpr absl::Duration kPollLeaseReportsEvery = absl::Milliseconds(5);

}  // namespace

void LeaseReports::Add(const std::string& stream_key, const std::vector<std::string>& queues,
                       const std::vector<LeaseKey>& leases) {
  // A job that a truncated report leaves out would run twice at the same time.
  if (leases.size() > kLeasesMax || reports_.size() >= kLeaseReportsMax) return;
  Report& report = reports_.emplace_back();
  report.give_up_at = MonotonicTime::Now() + kRepeatLeaseReportFor;
  report.request.set_stream_key(stream_key);
  report.request.mutable_queues()->Assign(queues.begin(), queues.end());
  for (const LeaseKey key : leases) {
    v1::Lease* const lease = report.request.add_leases();
    lease->set_job_id(key.job);
    lease->set_token(key.token);
  }
}

void LeaseReports::SendDue(const Node& node, absl::Duration timeout) {
  for (auto at = reports_.begin(); at != reports_.end();) {
    at = Advance(node, timeout, &*at) ? std::next(at) : reports_.erase(at);
  }
}

bool LeaseReports::Advance(const Node& node, absl::Duration timeout, Report* report) {
  const MonotonicTime now = MonotonicTime::Now();
  if (report->call != nullptr) {
    if (!report->call->is_done()) return true;
    const absl::Status status = report->call->status();
    if (!IsPassing(status) && !absl::IsDeadlineExceeded(status)) return false;
    report->call.reset();
    report->pause = std::clamp(2 * report->pause, kLeaseReportPauseMin, kLeaseReportPauseMax);
    report->send_at = now + std::max(report->pause, DetailsOf(status).retry_after);
  }
  if (now >= report->give_up_at) return false;
  if (now < report->send_at) return true;
  report->call = std::make_unique<BackgroundCall<v1::ReportLeasesResponse>>(
      timeout, [&](auto* context, auto* response, const auto& on_done) {
        node.holdfast()->async()->ReportLeases(context, &report->request, response, on_done);
      });
  return true;
}

void LeaseReports::Flush(const Node& node) {
  const MonotonicTime deadline = MonotonicTime::Now() + kFlushLeaseReportsWithin;
  for (Report& report : reports_) report.send_at = MonotonicTime();
  while (!empty() && MonotonicTime::Now() < deadline) {
    SendDue(node, kFlushLeaseReportsWithin);
    absl::Notification().WaitForNotificationWithTimeout(kPollLeaseReportsEvery);
  }
  reports_.clear();
}

}  // namespace holdfast
