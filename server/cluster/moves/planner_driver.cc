#include "server/cluster/moves/planner_driver.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "base/mutant.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {
namespace {

constexpr int64_t kPlanPauseMicros = 20'000;
constexpr int64_t kPlanPauseMicrosPerShard = 200;
constexpr int64_t kPlanPauseMicrosPerNode = 1000;

}  // namespace

PlannerDriver::PlannerDriver(Parts parts)
    : parts_(std::move(parts)), step_(parts_.loop, [this] { Step(); }) {}

void PlannerDriver::OnReport() {
  if (!is_planning()) return;
  const auto& rows = parts_.holder->latest()->rows;
  if (awaits_reports_ || std::ranges::any_of(rows, &PlacementRow::is_open)) Wake();
}

void PlannerDriver::Step() {
  const std::optional<Lead> lead = parts_.lead();
  const Term term = lead.has_value() ? lead->term : Term();
  if (std::exchange(term_, term) != term) {
    read_.reset();
    planning_since_.reset();
    parts_.pinger->EndPlanning();
  }
  if (!lead.has_value() || is_busy_) return;
  if (!read_.has_value()) return Read();
  if (read_->stamp != lead->stamp && !MutantIs(Mutant::kPlanFromStaleRows)) return Read();
  if (!IsPlacementInUse(*parts_.holder->latest())) return;
  const int64_t now = parts_.loop->MonotonicMicros();
  if (!planning_since_.has_value()) {
    planning_since_ = now;
    parts_.pinger->BeginPlanning();
    parts_.on_planning();
  }
  awaits_reports_ = now - planning_since_.value_or(now) < Pinger::kSilentMicros &&
                    !parts_.pinger->HasAllReports();
  if (!awaits_reports_) Plan(*read_);
}

void PlannerDriver::Read() {
  is_busy_ = true;
  step_.Pause(kPlanPauseMicros);
  parts_.catalog->Read([this](absl::StatusOr<PlacementCatalog::Entry> read) {
    is_busy_ = false;
    const absl::Status status = read.ok() ? parts_.holder->Offer(read->table) : read.status();
    if (!status.ok()) return OnFailed(status);
    read_ = *std::move(read);
    Wake();
  });
}

void PlannerDriver::Plan(const PlacementCatalog::Entry& read) {
  // After a recovery of shard 0, a peer may have a later table than the catalog. A plan made now
  // would give its version to another table.
  if (parts_.exchange->IsBehind()) return;
  const TableHolder::Table own = parts_.holder->latest();
  if (own->version > read.table.version && !MutantIs(Mutant::kPlanFromStaleRows)) {
    return Write(read, *own);
  }
  const Membership::View members = parts_.members();
  const ClusterFacts& facts = parts_.pinger->Facts();
  step_.Pause(kPlanPauseMicros + parts_.shards * kPlanPauseMicrosPerShard +
              static_cast<int64_t>(facts.size()) * kPlanPauseMicrosPerNode);
  // The first table starts from a founder's wish.
  const PlacementTable& table = read.table.version == 0 ? *own : read.table;
  PlacementTable next = PlanPlacement({table, *members, facts, parts_.shards});
  if (next.version != table.version) Write(read, std::move(next));
}

void PlannerDriver::Write(const PlacementCatalog::Entry& read, PlacementTable table) {
  is_busy_ = true;
  const auto written = std::make_shared<const PlacementTable>(std::move(table));
  parts_.catalog->Write(read, *written, [this, written](const absl::Status& status) {
    is_busy_ = false;
    if (MutantIs(Mutant::kPlanFromStaleRows) && read_.has_value()) {
      read_->table = *written;
    } else {
      read_.reset();
    }
    const absl::Status offered = status.ok() ? parts_.holder->Offer(*written) : status;
    if (!offered.ok() && !absl::IsAborted(offered)) return OnFailed(offered);
    Wake();
  });
}

// The next step comes within a second. Elections and overload are no problems of placement.
void PlannerDriver::OnFailed(const absl::Status& status) {
  if (absl::IsUnavailable(status) || absl::IsUnknown(status) || absl::IsAborted(status)) return;
  parts_.on_problem(status);
}

}  // namespace holdfast
