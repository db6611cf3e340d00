#include "server/api/catch_up.h"

#include <atomic>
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
#include "server/engine/unread_messages.h"

namespace holdfast {
namespace {

constexpr size_t kCaughtUpStepBytesMax = 8 << 20;

constexpr uint64_t kCarriedBytesMax = 128 << 20;

// The steps of the jobs whose unread rows are being carried over.
std::atomic<uint64_t> carried_bytes_of_node = 0;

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
        unread_rows_(std::get<CompleteCommand>(command.body).unread_rows),
        done_(std::move(done)) {
    CHECK(DecodeCommand(bytes_, &copy_).ok());
  }

  ~CompleteCatchUp() { carried_bytes_of_node -= carried_bytes_; }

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
    const bool may_catch_up = HasLease(job) && job->kin.open_children == 0;
    if (may_catch_up && IsRestart(complete()) && job->kin.has_strays != 0 && !has_read_calls_) {
      return ReadCalls();
    }
    if (!unread_rows_.empty()) return HasLease(job) ? ReadUnread(*job) : ExecuteAsStale();
    if (may_catch_up) TakeUnseenMessages(page.step_rows, &complete());
    engine_->Execute(copy_.command, std::move(done_), client_);
  }

  bool HasLease(const Job* job) {
    return job != nullptr && job->state == JobState::kReserved &&
           job->token == complete().held.token;
  }

  // The command lacks its messages, so it must not end the run even if the lease holds after all.
  void ExecuteAsStale() {
    complete().seen_steps = 0;
    engine_->Execute(copy_.command, std::move(done_), client_);
  }

  void ReadUnread(const Job& job) {
    carried_bytes_ = job.kin.step_bytes;
    const uint64_t others = carried_bytes_of_node.fetch_add(carried_bytes_);
    if (others != 0 && others + carried_bytes_ > kCarriedBytesMax) {
      return std::move(done_)(FailedResult(absl::ResourceExhaustedError(
          "this node is carrying over the unread messages of other jobs; nothing was done")));
    }
    const auto unread = std::make_shared<UnreadMessages>(unread_rows_, complete().seen_steps);
    const auto take = [unread](const std::vector<std::string>& rows) {
      absl::Status status;
      for (const std::string& row : rows) status.Update(unread->Add(StepOfRow(row)));
      return status;
    };
    const auto done = [self = shared_from_this(), unread](absl::Status status, const Job* last) {
      // Under one lease, rows are only appended. So the last page vouches for the others.
      if (status.ok() && !self->HasLease(last)) return self->ExecuteAsStale();
      if (status.ok()) status = unread->Fill(&self->complete());
      if (!status.ok()) return std::move(self->done_)(FailedResult(status));
      // The bytes count until the engine has dropped its copy.
      const auto then = [self](ExecuteResult result) { std::move(self->done_)(std::move(result)); };
      self->engine_->Execute(self->copy_.command, then, self->client_);
    };
    ScanSteps({.engine = engine_,
               .loop = loop_,
               .query = {.job = complete().held.job},
               .take = take,
               .done = done});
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
  const std::vector<uint32_t> unread_rows_;
  DecodedCommand copy_;  // points into bytes_
  ExecuteDone done_;
  bool has_read_calls_ = false;
  uint64_t carried_bytes_ = 0;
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
