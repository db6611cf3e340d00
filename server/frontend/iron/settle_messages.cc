// Deletes, touches and releases messages, acknowledges pushes, and clears queues.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/api/failure.h"
#include "server/api/outcome_table.h"
#include "server/auth/permissions.h"
#include "server/auth/rules.h"
#include "server/engine/engine.h"
#include "server/frontend/iron/handlers.h"
#include "server/frontend/iron/reply.h"
#include "server/frontend/iron/requests.h"
#include "server/services/push/push_calls.h"

namespace holdfast::iron {
namespace {

constexpr auth::Rule kWorkerDeletes = {"ironmq delete", auth::Permission::kWork};
constexpr auth::Rule kManagerDeletes = {"ironmq delete", auth::Permission::kManage};
constexpr auth::Rule kClears = {"ironmq clear", auth::Permission::kManage};

// Of the command as a whole, or else of its first item that failed.
std::optional<Failure> FirstFailure(const ExecuteResult& result, size_t items) {
  if (std::optional<Failure> failure = WholeFailure(result, items)) return failure;
  for (const ItemOutcome& item : result.outcome.items) {
    if (item.code != OutcomeCode::kOk) return FailureOf(item.code);
  }
  return std::nullopt;
}

// Collects the outcomes of a delete's commands, and answers after the last one and End().
class Deletion : public std::enable_shared_from_this<Deletion> {
 public:
  explicit Deletion(CallPtr call) : call_(std::move(call)) {}

  // The callback of a further command, whose outcome has so many items.
  ExecuteDone Expect(size_t items) {
    ++pending_;
    return [self = shared_from_this(), items](const ExecuteResult& result) {
      self->Add(FirstFailure(result, items), result.status);
      self->End();
    };
  }

  void AddMissing() { Add(FailureOf(OutcomeCode::kJobNotFound), absl::NotFoundError("")); }

  void End() {
    if (--pending_ > 0) return;
    if (const std::optional<Failure> failure = Summary()) return call_->Fail(*failure);
    call_->Confirm("Deleted");
  }

 private:
  void Add(std::optional<Failure> failure, const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    may_have_deleted_ = may_have_deleted_ || status.ok() || absl::IsUnknown(status);
    if (!failure_) failure_ = std::move(failure);
  }

  std::optional<Failure> Summary() {
    absl::MutexLock lock(&mutex_);
    if (!failure_) return std::nullopt;
    // Clients repeat a request after a 503, which promises that nothing was done.
    if (may_have_deleted_ && failure_->answer->http == 503) {
      return FailureOf(absl::UnknownError("Only some of the messages were deleted"));
    }
    if (failure_->answer == &AnswerFor(OutcomeCode::kInvalidArgument)) {
      return FailureOf(
          absl::InvalidArgumentError("subscriber_name must name one of the message's subscribers"));
    }
    return failure_;
  }

  const CallPtr call_;
  std::atomic<size_t> pending_ = 1;
  absl::Mutex mutex_;
  std::optional<Failure> failure_ ABSL_GUARDED_BY(mutex_);
  bool may_have_deleted_ ABSL_GUARDED_BY(mutex_) = false;
};

// As with beanstalkd, a worker may also delete messages that it has not reserved.
const auth::Rule& RuleToDelete(const Call& call, const MessageRefs& messages) {
  const bool has_token =
      std::ranges::any_of(messages, [](const MessageRef& each) { return each.token.has_value(); });
  return !has_token && call.caller().May(auth::Permission::kManage, call.queue()) ? kManagerDeletes
                                                                                  : kWorkerDeletes;
}

void DeleteEach(const CallPtr& call, const MessageRefs& messages) {
  const auto deletion = std::make_shared<Deletion>(call);
  DeleteCommand reserved;
  DeleteJobCommand unreserved;
  std::string audited;
  for (const MessageRef& message : messages) {
    if (!message.job) {
      deletion->AddMissing();
    } else if (!message.token) {
      unreserved.jobs.push_back(*message.job);
      absl::StrAppend(&audited, audited.empty() ? "job_ids=" : ",", message.job->value());
    } else if (message.subscriber.empty() && message.mark == 0) {
      reserved.leases.push_back({*message.job, *message.token});
    } else {
      AcknowledgePush(call->engine(),
                      {.lease = {*message.job, *message.token},
                       .subscriber = message.subscriber,
                       .mark = message.mark,
                       .queue = call->queue(),
                       .client = call->client()},
                      deletion->Expect(0));
    }
  }
  if (const size_t items = reserved.leases.size(); items > 0) {
    call->Execute(std::move(reserved), deletion->Expect(items));
  }
  if (const size_t items = unreserved.jobs.size(); items > 0) {
    call->Audit(std::move(audited));
    call->Execute(std::move(unreserved), deletion->Expect(items));
  }
  deletion->End();
}

// A caller without permission learns nothing about the request's faults.
void RefuseDelete(const CallPtr& call, const absl::Status& fault) {
  if (call->Admit(RuleToDelete(*call, {}))) call->Fail(fault);
}

void ClearQueue(const CallPtr& call) {
  if (!call->Admit(kClears)) return;
  call->Execute(PurgeQueueCommand{.queue = call->queue()}, [call](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) return call->Fail(*failure);
    call->Confirm("Cleared");
  });
}

// nullopt once it has answered.
std::optional<LeaseRef> LeaseOrFail(Call* call, const absl::StatusOr<LeaseBody>& body) {
  if (!body.ok()) {
    call->Fail(body.status());
  } else if (const MessageRef& message = body->message; message.job && message.token) {
    return LeaseRef{*message.job, *message.token};
  } else {
    call->Fail(FailureOf(OutcomeCode::kJobNotFound));
  }
  return std::nullopt;
}

void RenewLease(const CallPtr& call, const LeaseRef& lease, LogDuration timeout) {
  const LeaseRef renewed = {lease.job, LeaseToken(lease.token.value() + 1)};
  call->Execute(
      TouchCommand{.leases = {lease}, .lease = timeout, .new_token = true},
      [call, renewed](const ExecuteResult& result) {
        if (const auto failure = FirstFailure(result, 1)) return call->Fail(*failure);
        call->Reply(JsonReply(200, absl::StrCat(R"({"reservation_id":")", ReservationIdOf(renewed),
                                                R"(","msg":"Touched"})")));
      });
}

}  // namespace

void DeleteMessage(const CallPtr& call) {
  absl::StatusOr<MessageRef> message = ParseDelete(call->request().body, call->target().message_id);
  if (!message.ok()) return RefuseDelete(call, message.status());
  const MessageRefs messages = {*std::move(message)};
  if (call->Admit(RuleToDelete(*call, messages))) DeleteEach(call, messages);
}

void DeleteMessages(const CallPtr& call) {
  const absl::StatusOr<std::optional<MessageRefs>> parsed = ParseDeleteMany(call->request().body);
  if (!parsed.ok()) return RefuseDelete(call, parsed.status());
  const std::optional<MessageRefs>& messages = *parsed;
  if (!messages) return ClearQueue(call);
  if (!call->Admit(RuleToDelete(*call, *messages))) return;
  if (!messages->empty()) return DeleteEach(call, *messages);
  call->WithQueue([call](const QueueRecord&, const QueueResult&) { call->Confirm("Deleted"); });
}

void TouchMessage(const CallPtr& call) {
  const absl::StatusOr<LeaseBody> body =
      ParseTouch(call->request().body, call->target().message_id);
  const std::optional<LeaseRef> lease = LeaseOrFail(call.get(), body);
  if (!lease) return;
  if (body->span != LogDuration()) return RenewLease(call, *lease, body->span);
  call->WithQueue([call, lease = *lease](const QueueRecord& queue, const QueueResult&) {
    RenewLease(call, lease, queue.options.default_lease);
  });
}

void ReleaseMessage(const CallPtr& call) {
  const absl::StatusOr<LeaseBody> body =
      ParseRelease(call->request().body, call->target().message_id);
  const std::optional<LeaseRef> lease = LeaseOrFail(call.get(), body);
  if (!lease) return;
  call->WithQueue(
      [call, lease = *lease, delay = body->span](const QueueRecord& queue, const QueueResult&) {
        ReleaseCommand release;
        release.leases = {lease};
        release.delay = delay;
        // IronMQ counts every reservation towards max_reservations.
        if (!queue.options.dead_letter_queue.empty()) {
          release.mode = ReleaseMode::kFail;
          release.failure.message = "released through IronMQ's API";
        }
        call->Execute(std::move(release), [call](const ExecuteResult& result) {
          if (const auto failure = FirstFailure(result, 1)) return call->Fail(*failure);
          call->Confirm("Released");
        });
      });
}

}  // namespace holdfast::iron
