#include "server/api/kicked_steps.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "server/api/message_step.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/failed_steps.h"
#include "server/engine/step_scan.h"

namespace holdfast {
namespace {

constexpr int kKickedStepsMax = 100;
constexpr size_t kListedFailedStepsMax = 10;

Violation AddKickedSteps(const v1::KickJobsRequest& request, const FailedSteps& failed,
                         EncodedParts* parts, KickJobsCommand* out) {
  for (const std::string& name : request.steps()) {
    std::optional<std::vector<std::string>> resets = failed.ResetsOf(name);
    if (!resets.has_value()) {
      std::vector<std::string> names = failed.Names();
      names.resize(std::min(names.size(), kListedFailedStepsMax));
      return MakeViolation(
          "steps", absl::StrCat("the job has no stored failure of '", name, "'; ",
                                names.empty() ? "kick it without a step" : "these have failed: ",
                                absl::StrJoin(names, ", ")));
    }
    for (std::string& reset : *resets) out->steps.push_back(parts->emplace_back(std::move(reset)));
  }
  return nullptr;
}

}  // namespace

Violation CheckKickedSteps(const v1::KickJobsRequest& request) {
  if (request.job_ids_size() != 1) return MakeViolation("steps", "requires exactly one job");
  if (request.steps_size() > kKickedStepsMax) {
    return MakeViolation(
        "steps", absl::StrCat("has ", request.steps_size(), " items, more than ", kKickedStepsMax));
  }
  for (const std::string& name : request.steps()) {
    if (Violation violation = CheckStepName("steps", name)) return violation;
  }
  return nullptr;
}

void ReadKickedSteps(Engine* engine, Executor* loop, const v1::KickJobsRequest* request,
                     KickedStepsDone done) {
  const auto failed = std::make_shared<FailedSteps>();
  const JobId id(request->job_ids(0));
  StepScan scan = {.engine = engine, .loop = loop, .query = {.job = id}};
  scan.take = [failed](const std::vector<std::string>& rows) -> absl::Status {
    for (const std::string& row : rows) {
      ASSIGN_OR_RETURN(const StepView step, DecodeStepRow(row));
      failed->Add(step);
    }
    return absl::OkStatus();
  };
  scan.done = [id, request, failed, done = std::move(done)](const absl::Status& status,
                                                            const Job* job) {
    KickJobsCommand kick = {.jobs = {id}};
    if (!status.ok()) return done(FailureOf(status), kick);
    EncodedParts parts;
    if (job != nullptr) {
      kick.token = job->token;
      if (const Violation violation = AddKickedSteps(*request, *failed, &parts, &kick)) {
        return done(FailureOf(*violation), kick);
      }
    }
    done(std::nullopt, kick);
  };
  ScanSteps(std::move(scan));
}

}  // namespace holdfast
