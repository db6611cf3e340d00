#include "server/api/catch_up.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "base/check.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/open_calls.h"
#include "server/engine/step_scan.h"

namespace holdfast {
namespace {

constexpr size_t kCaughtUpStepBytesMax = 8 << 20;

// Leaves the command stale unless `rows` begin with messages that fit. It then points into them.
void TakeUnseenMessages(const std::vector<std::string>& rows, CompleteCommand* command) {
  if (!command->unread.has_value() || *command->unread > kUnreadMessagesMax) return;
  uint32_t& unread = *command->unread;
  size_t bytes = 0;
  for (const std::string_view step : command->steps) bytes += step.size();
  for (const std::string& row : rows) {
    const std::string_view step = StepOfRow(row);
    bytes += step.size();
    if (KindOfStep(step) != StepKind::kMessage || bytes > kCaughtUpStepBytesMax) return;
    if (IsRestart(*command)) command->steps.push_back(step);
    ++command->seen_steps;
    ++unread;
  }
}

// Only one of its callbacks is pending at a time.
class CompleteCatchUp : public std::enable_shared_from_this<CompleteCatchUp> {
 public:
  CompleteCatchUp(Engine* engine, Executor* loop, const Command& command, ExecuteDone done,
                  ClientKey client)
      : engine_(engine),
        loop_(loop),
        client_(client),
        bytes_(EncodeCommand(command)),
        done_(std::move(done)) {
    CHECK(DecodeCommand(bytes_, &copy_).ok());
  }

  void ReadUnseen() {
    engine_->Ask(StepListQuery{.job = complete().held.job, .first = complete().seen_steps},
                 [self = shared_from_this()](StepListResult page) {
                   self->loop_->Post([self, page = std::move(page)] { self->TakeUnseen(page); });
                 });
  }

 private:
  CompleteCommand& complete() { return std::get<CompleteCommand>(copy_.command.body); }

  void TakeUnseen(const StepListResult& page) {
    if (!page.status.ok()) return std::move(done_)(FailedResult(page.status));
    // Without the lease, the machine rejects the command or repeats its earlier outcome.
    const Job* const job = page.jobs.empty() ? nullptr : &page.jobs.front().job;
    if (job != nullptr && job->state == JobState::kReserved &&
        job->token == complete().held.token && job->kin.open_children == 0) {
      if (IsRestart(complete()) && job->kin.has_strays != 0 && !has_read_calls_) return ReadCalls();
      TakeUnseenMessages(page.step_rows, &complete());
    }
    engine_->Execute(copy_.command, std::move(done_), client_);
  }

  void ReadCalls() {
    has_read_calls_ = true;
    const auto calls = std::make_shared<OpenCalls>();
    const auto done = [self = shared_from_this(), calls](const absl::Status& status,
                                                         const Job* /*job*/) {
      if (!status.ok()) return std::move(self->done_)(FailedResult(status));
      self->uncancelled_ = calls->All();
      self->CancelNext();
    };
    ScanSteps({.engine = engine_,
               .loop = loop_,
               .query = {.job = complete().held.job},
               .take = [calls](const std::vector<std::string>& rows) { return calls->Add(rows); },
               .done = done});
  }

  void CancelNext() {
    if (uncancelled_.empty()) return ReadUnseen();
    Command command;
    auto& cancels = command.body.emplace<CompleteCommand>();
    cancels.held = complete().held;
    cancels.mode = CompleteMode::kContinue;
    std::deque<std::string> parts;
    for (; !uncancelled_.empty() && parts.size() < kChildrenMax; uncancelled_.pop_back()) {
      const OpenCalls::Call& call = uncancelled_.back();
      parts.push_back(EncodeChild(JobRole::kCancel, call.queue, cancels.held.job, call.name));
      cancels.follow_ups.push_back(DecodeAddressedJob(parts.back()).value());
    }
    const auto then = [self = shared_from_this()](ExecuteResult result) {
      if (!result.status.ok() || result.outcome.code != OutcomeCode::kOk) {
        return std::move(self->done_)(std::move(result));
      }
      self->loop_->Post([self] { self->CancelNext(); });
    };
    engine_->Execute(command, then, client_);
  }

  Engine* const engine_;
  Executor* const loop_;
  const ClientKey client_;
  const std::string bytes_;
  DecodedCommand copy_;  // points into bytes_
  ExecuteDone done_;
  bool has_read_calls_ = false;
  std::vector<OpenCalls::Call> uncancelled_;
};

}  // namespace

bool NeedsCatchUp(const CompleteCommand& command) {
  if (command.mode == CompleteMode::kDelete) return command.unread.value_or(0) > 0;
  return IsRestart(command) || (command.unread.has_value() && command.delay.has_value());
}

void CatchUpAndExecute(Engine* engine, Executor* loop, const Command& command, ExecuteDone done,
                       ClientKey client) {
  std::make_shared<CompleteCatchUp>(engine, loop, command, std::move(done), client)->ReadUnseen();
}

}  // namespace holdfast
