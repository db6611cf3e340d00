#include "server/api/child_search.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/api/message_key.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/step_scan.h"

namespace holdfast {
namespace {

class ChildSearch : public std::enable_shared_from_this<ChildSearch> {
 public:
  ChildSearch(Engine* engine, Executor* loop, SoughtChild* child, std::function<void()> done)
      : engine_(engine),
        loop_(loop),
        child_(child),
        done_(std::move(done)),
        end_micros_(loop->MonotonicMicros() + kChildSearchMicrosMax) {}

  void LookUp() {
    const JobKeyQuery query = {
        .queue = child_->key.queue(), .dedup_key = DedupKeyOf(child_->key), .with_payload = false};
    engine_->Ask(query, [self = shared_from_this()](const JobResult& found) {
      if (found.status.ok() && found.jobs.empty()) return self->ReadParent();
      self->loop_->Post([self] { self->done_(); });
    });
  }

 private:
  void ReadParent() {
    const auto self = shared_from_this();
    ScanSteps(
        {.engine = engine_,
         .loop = loop_,
         .query = {.job = JobId(child_->key.parent_id()), .first = rows_},
         .take = [self](const std::vector<std::string>& rows) { return self->Take(rows); },
         .done = [self](const absl::Status&, const Job* parent) { self->RestOrEnd(parent); }});
  }

  absl::Status Take(const std::vector<std::string>& rows) {
    v1::JobKey& key = child_->key;
    for (const std::string& row : rows) {
      ASSIGN_OR_RETURN(const StepView step, DecodeStepRow(row));
      ++rows_;
      if (step.kind == StepKind::kRestart)
        full_name_ = absl::StrCat(key.step(), "@", step.restarts);
      if (step.name != key.step() && step.name != full_name_) continue;
      if (step.kind == StepKind::kCall && step.queue == key.queue()) {
        key.set_step(std::string(step.name));
        child_->call = ChildCall::kOpen;
      } else if (step.kind == StepKind::kEnd && child_->call == ChildCall::kOpen) {
        child_->call = ChildCall::kEnded;
      }
    }
    return absl::OkStatus();
  }

  void RestOrEnd(const Job* parent) {
    // With fewer rows than before, the parent has restarted.
    if (parent == nullptr || IsHidden(*parent) || parent->kin.steps < rows_) {
      child_->call = ChildCall::kUnknown;
    }
    const int64_t now = loop_->MonotonicMicros();
    if (child_->call != ChildCall::kOpen || now >= end_micros_) return done_();
    loop_->RunAt(std::min(now + rest_micros_, end_micros_),
                 [self = shared_from_this()] { self->LookUp(); });
    rest_micros_ *= 2;
  }

  Engine* const engine_;
  Executor* const loop_;
  SoughtChild* const child_;
  const std::function<void()> done_;
  const int64_t end_micros_;
  int64_t rest_micros_ = 10'000;
  uint32_t rows_ = 0;
  std::string full_name_;
};

}  // namespace

void AwaitChild(Engine* engine, Executor* loop, SoughtChild* child, std::function<void()> done) {
  std::make_shared<ChildSearch>(engine, loop, child, std::move(done))->LookUp();
}

}  // namespace holdfast
