// Reserves messages:
//
//   reserve at once --nothing--> does the queue exist? --yes--> reserve and wait
//          |                                                          |
//          +--jobs--> with "delete": delete them --> respond <--------+
//
// Jobs go back if the client hangs up or loses its token before the response.

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/api/failure.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/frontend/iron/handlers.h"
#include "server/frontend/iron/reply.h"
#include "server/frontend/iron/requests.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/push/push_calls.h"

namespace holdfast::iron {
namespace {

// It only has to last until the delete.
constexpr LogDuration kLeaseOfPop = LogDuration::Seconds(60);
// More than two readings of a clock can differ by rounding.
constexpr absl::Duration kWaitTolerance = absl::Milliseconds(1);

// Jobs in a response, which count as delivered unless the server learns otherwise.
struct SentJobs {
  explicit SentJobs(HandOut sent) : jobs(std::move(sent)) {}
  ~SentJobs() { jobs.MarkDelivered(); }

  HandOut jobs;
};

enum class Reservations : bool { kNone, kShown };

size_t PayloadBytesOf(const ExecuteResult& taken) {
  size_t bytes = 0;
  for (const PayloadRef& payload : taken.payloads) bytes += payload.bytes.size();
  return bytes;
}

absl::StatusOr<HttpResponse> MessagesReply(const ExecuteResult& taken, Reservations reservations) {
  constexpr size_t kFieldBytes = 128;
  std::string json;
  json.reserve(PayloadBytesOf(taken) + (taken.payloads.size() + 1) * kFieldBytes);
  json.append(R"({"messages":[)");
  for (size_t i = 0; i < taken.outcome.grants.size(); ++i) {
    const Job& job = taken.outcome.grants[i].job;
    AppendComma(&json);
    RETURN_IF_ERROR(BeginMessage(job, taken.payloads[i], &json));
    if (reservations == Reservations::kShown) {
      absl::StrAppend(&json, R"(,"reservation_id":")", ReservationIdOf({job.id, job.token}), "\"");
    }
    json.push_back('}');
  }
  json.append("]}");
  return JsonReply(200, std::move(json));
}

// A delete is final, so jobs that nobody got can only come back as new ones.
void PostAgain(Engine* engine, const ExecuteResult& taken) {
  const std::string& queue = taken.outcome.grants.front().queue;
  EnqueueEncoder command(RequestIdentity(), queue, 0);
  command.RequireQueue();
  for (size_t i = 0; i < taken.outcome.grants.size(); ++i) {
    const Job& job = taken.outcome.grants[i].job;
    absl::StatusOr<PayloadView> payload = DecodePayload(taken.payloads[i].bytes);
    if (!payload.ok()) continue;
    payload->dedup_key = {};
    JobSpec spec;
    spec.priority = job.priority;
    spec.lease = job.lease;
    spec.group = payload->group;
    command.Add(spec, *payload);
  }
  engine->Enqueue(
      queue, std::move(command), [](const ExecuteResult&) {}, kNoClient);
}

class Reservation : public std::enable_shared_from_this<Reservation> {
 public:
  explicit Reservation(CallPtr call) : call_(std::move(call)) {}

  void Begin(const auth::Rule& rule) {
    watch_ = call_->WatchLogin(rule.action, [this](const Failure& why) { Interrupt(why); });
    if (!call_->Admit(rule)) return;
    if (call_->environment().options.is_draining()) return call_->Fail(DrainingFailure());
    call_->Convert(call_->request().body.size(), [self = shared_from_this()] { self->Reserve(); });
  }

  // Any thread. The first reason counts.
  void Interrupt(const Failure& why) {
    ReserveId waiting;
    {
      absl::MutexLock lock(&mutex_);
      if (!interruption_) interruption_ = why;
      waiting = waiting_;
    }
    if (waiting != ReserveId()) call_->engine()->CancelReserve(waiting);
  }

 private:
  ReserveRequest RequestFor(absl::Duration wait) const {
    ReserveRequest request;
    request.queues.push_back(call_->queue());
    request.max = body_.count;
    request.wait = wait;
    request.lease = body_.deletes ? kLeaseOfPop : body_.timeout;
    request.client = call_->client();
    return request;
  }

  std::optional<Failure> interruption() {
    absl::MutexLock lock(&mutex_);
    return interruption_;
  }

  void Reserve() {
    const absl::StatusOr<ReserveBody> body = ParseReserve(call_->request().body);
    if (!body.ok()) return call_->Fail(body.status());
    body_ = *body;
    waits_until_ = MonotonicTime::Now() + body_.wait;
    if (WorkerRegistry* const workers = call_->environment().options.workers) {
      workers->NotePoll({&call_->queue(), 1});
    }
    call_->engine()->Reserve(RequestFor(absl::ZeroDuration()),
                             [self = shared_from_this()](ExecuteResult result) {
                               if (result.status.ok() && result.outcome.grants.empty()) {
                                 return self->FindQueue();
                               }
                               self->Take(std::move(result));
                             });
  }

  void FindQueue() {
    call_->WithQueue(
        [self = shared_from_this()](const QueueRecord&, const QueueResult&) { self->Wait(); });
  }

  void Wait() {
    const absl::Duration wait = waits_until_ - MonotonicTime::Now();
    if (wait <= absl::ZeroDuration() || interruption()) return Take(ExecuteResult());
    call_->ForgetRequest();
    const ReserveId id = call_->engine()->Reserve(
        RequestFor(wait),
        [self = shared_from_this()](ExecuteResult result) { self->Take(std::move(result)); });
    {
      absl::MutexLock lock(&mutex_);
      waiting_ = id;
    }
    if (const std::optional<Failure> why = interruption()) Interrupt(*why);
  }

  void Take(ExecuteResult result) {
    if (const auto failure = WholeFailure(result, 0)) return call_->Fail(*failure);
    HandOut jobs(call_->environment().returns, result.outcome.grants);
    if (const std::optional<Failure> why = interruption()) {
      jobs.GiveBack();
      return call_->Fail(*why);
    }
    // The engine ends a wait early only when the node drains.
    if (jobs.empty() && waits_until_ - MonotonicTime::Now() > kWaitTolerance) {
      return call_->Fail(DrainingFailure());
    }
    if (body_.deletes && !jobs.empty()) return Delete(std::move(result), std::move(jobs));
    const size_t bytes = PayloadBytesOf(result);
    call_->Convert(bytes, [self = shared_from_this(), result = std::move(result),
                           jobs = std::move(jobs)]() mutable {
      self->AnswerReserved(result, std::move(jobs));
    });
  }

  void AnswerReserved(const ExecuteResult& taken, HandOut jobs) {
    absl::StatusOr<HttpResponse> response = MessagesReply(taken, Reservations::kShown);
    if (!response.ok()) return call_->Fail(response.status());
    if (!jobs.empty()) {
      response->undelivered = [sent = std::make_shared<SentJobs>(std::move(jobs))] {
        sent->jobs.GiveBack();
      };
    }
    call_->Reply(*std::move(response));
  }

  // Before the response, because a client that has the messages expects them to be gone.
  void Delete(ExecuteResult taken, HandOut jobs) {
    DeleteCommand command = {.leases = jobs.leases()};
    call_->Execute(std::move(command), [self = shared_from_this(), taken = std::move(taken),
                                        jobs = std::move(jobs)](ExecuteResult result) mutable {
      if (const auto failure = WholeFailure(result, jobs.leases().size())) {
        jobs.GiveBack();
        return self->call_->Fail(*failure);
      }
      jobs.MarkDelivered();
      const size_t bytes = PayloadBytesOf(taken);
      self->call_->Convert(bytes,
                           [self, taken = std::move(taken), deletion = std::move(result.outcome)] {
                             self->AnswerDeleted(taken, deletion);
                           });
    });
  }

  void AnswerDeleted(const ExecuteResult& taken, const Outcome& deletion) {
    const auto deleted = std::make_shared<ExecuteResult>();
    for (size_t i = 0; i < deletion.items.size(); ++i) {
      if (deletion.items[i].code != OutcomeCode::kOk) continue;
      deleted->outcome.grants.push_back(taken.outcome.grants[i]);
      deleted->payloads.push_back(taken.payloads[i]);
    }
    absl::StatusOr<HttpResponse> response = MessagesReply(*deleted, Reservations::kNone);
    if (!response.ok()) return call_->Fail(response.status());
    if (!deleted->payloads.empty()) {
      response->undelivered = [engine = call_->environment().options.engine, deleted] {
        PostAgain(engine, *deleted);
      };
    }
    call_->Reply(*std::move(response));
  }

  const CallPtr call_;
  ReserveBody body_;
  MonotonicTime waits_until_;

  absl::Mutex mutex_;
  ReserveId waiting_ ABSL_GUARDED_BY(mutex_);
  std::optional<Failure> interruption_ ABSL_GUARDED_BY(mutex_);

  // The last member, so that no callback finds the others destroyed.
  auth::Gatekeeper::Watch watch_;
};

}  // namespace

HttpCancel ReserveMessages(const CallPtr& call, const auth::Rule& rule) {
  const auto reservation = std::make_shared<Reservation>(call);
  reservation->Begin(rule);
  return [weak = std::weak_ptr(reservation)] {
    if (const auto open = weak.lock()) {
      open->Interrupt(FailureOf(absl::UnavailableError(
          "The client closed its side of the connection, so nothing was reserved")));
    }
  };
}

}  // namespace holdfast::iron
