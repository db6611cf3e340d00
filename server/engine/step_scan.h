// Reads all steps of a job, a page at a time.
//
// Bounds: one page in memory, and kArrivedStepRowsMax rows in all.
// Thread-safety: any thread may start a scan. Its callbacks run on `loop`, and never at once.
// Ownership: the engine and the loop must have run or dropped all callbacks before they end.

#ifndef HOLDFAST_SERVER_ENGINE_STEP_SCAN_H_
#define HOLDFAST_SERVER_ENGINE_STEP_SCAN_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/executor.h"
#include "queue/model/job.h"
#include "server/engine/engine.h"

namespace holdfast {

struct StepScan {
  Engine* engine = nullptr;
  Executor* loop = nullptr;
  StepListQuery query = {};
  // Gets each page of rows. An error ends the scan.
  std::function<absl::Status(const std::vector<std::string>& rows)> take = nullptr;
  // `job` is as of the last page. It is nullptr after an error, and if there is no such job.
  std::function<void(const absl::Status& status, const Job* job)> done = nullptr;
};
void ScanSteps(StepScan scan);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_STEP_SCAN_H_
