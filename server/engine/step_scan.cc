#include "server/engine/step_scan.h"

#include <cstdint>
#include <memory>
#include <utility>

namespace holdfast {
namespace {

void ScanNextSteps(const std::shared_ptr<StepScan>& scan);

void TakeScannedSteps(const std::shared_ptr<StepScan>& scan, const StepListResult& page) {
  if (!page.status.ok() || page.jobs.empty()) return scan->done(page.status, nullptr);
  const absl::Status taken = scan->take(page.step_rows);
  if (!taken.ok()) return scan->done(taken, nullptr);
  const Job& job = page.jobs.front().job;
  scan->query.first += static_cast<uint32_t>(page.step_rows.size());
  scan->query.first < job.kin.steps ? ScanNextSteps(scan) : scan->done(taken, &job);
}

void ScanNextSteps(const std::shared_ptr<StepScan>& scan) {
  scan->engine->Ask(scan->query, [scan](StepListResult page) {
    scan->loop->Post([scan, page = std::move(page)] { TakeScannedSteps(scan, page); });
  });
}

}  // namespace

void ScanSteps(StepScan scan) { ScanNextSteps(std::make_shared<StepScan>(std::move(scan))); }

}  // namespace holdfast
