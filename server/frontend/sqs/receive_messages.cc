// Receives messages:
//
//   settings --> reserve, and wait --jobs--> with timeout 0: release them --> respond
//      ^                | the queue has changed
//      +-- read it <----+
//
// Jobs go back without a trace if the client hangs up or loses its key before the response.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/api/failure.h"
#include "server/api/request_identity.h"
#include "server/auth/confined_engine.h"
#include "server/engine/hand_out.h"
#include "server/frontend/sqs/actions.h"
#include "server/frontend/sqs/handlers.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_lookup.h"
#include "server/frontend/sqs/received_message.h"
#include "server/frontend/sqs/request_parts.h"

namespace holdfast::sqs {
namespace {

// For timeout 0. It only has to last until the release.
constexpr LogDuration kLeaseUntilRelease = LogDuration::Seconds(10);
// After so many reads, a receive keeps its settings. A stream of changes then cannot starve it.
constexpr int kReceiveLoadsMax = 3;
constexpr size_t kReceiveOverheadBytes = 384;

class Receiving : public std::enable_shared_from_this<Receiving> {
 public:
  explicit Receiving(CallPtr call) : call_(std::move(call)) {}

  void Begin() {
    if (const auto error = Read(call_->parameters().root())) return call_->Fail(*error);
    if (!call_->CheckParameters()) return;
    if (IsDraining()) return call_->Reply(call_->NewResult());
    call_->ForgetRequest();
    const std::optional<QueueSettings> cached = ActionStateOf(call_).settings.Find(call_->queue());
    if (!cached) return Load();
    settings_ = *cached;
    Reserve();
  }

 private:
  std::optional<Error> Read(const Field& request) {
    count_ = request["MaxNumberOfMessages"].Integer(1, int64_t{kBatchEntriesMax}).value_or(1);
    if (auto error = ReadSeconds(request["WaitTimeSeconds"], kPollSecondsMax,
                                 "Must be >= 0 and <= 20, if provided", &wait_seconds_)) {
      return error;
    }
    visibility_seconds_ = request["VisibilityTimeout"].Integer(0, kVisibilitySecondsMax);
    // Some frameworks send an attempt id to standard queues too.
    if (IsFifoName(call_->queue())) {
      std::string_view id;
      if (auto error = ReadFifoId(request["ReceiveRequestAttemptId"], &id)) return error;
      attempt_ = MakeRequestIdentity("sqs Receive", call_->queue(), id);
    }
    return filter_.Read(request);
  }

  bool IsDraining() const { return call_->environment().options.is_draining(); }

  LogDuration visibility() const {
    return LogDuration::Seconds(visibility_seconds_.value_or(settings_.visibility_seconds));
  }

  void Load() {
    ++loads_;
    LoadSettings(call_, [self = shared_from_this()](const QueueSettings& settings) {
      self->settings_ = settings;
      self->Reserve();
    });
  }

  void Reserve() {
    const absl::Duration wait = absl::Seconds(wait_seconds_.value_or(settings_.wait_seconds));
    ReserveRequest request;
    request.queues.push_back(call_->queue());
    request.max = static_cast<uint32_t>(count_);
    request.wait = std::max(began_ + wait - MonotonicTime::Now(), absl::ZeroDuration());
    request.lease = visibility() == LogDuration() ? kLeaseUntilRelease : visibility();
    request.request = attempt_;
    request.client = call_->client();
    if (loads_ < kReceiveLoadsMax) request.revision = settings_.revision;
    request.notes_start = true;
    request.defers_letters = true;
    call_->Reserve(std::move(request), [self = shared_from_this()](ExecuteResult result) {
      self->Take(std::move(result));
    });
  }

  // The attempt as the log knows it. Jobs go back past the ConfinedEngine, which has renamed it.
  RequestIdentity LoggedAttempt() const {
    if (call_->engine() == call_->environment().options.engine) return attempt_;
    return auth::RequestOfCaller(attempt_, call_->caller());
  }

  void Take(ExecuteResult result) {
    if (result.status.ok() && result.outcome.code == OutcomeCode::kQueueChanged) return Load();
    if (absl::IsUnavailable(result.status) && IsDraining()) return Respond();
    if (const auto failure = WholeFailure(result, 0)) return call_->Fail(*failure);
    if (attempt_.has_digest() && result.outcome.replayed && result.outcome.grants.empty()) {
      // The first attempt's leases have all ended, so this is a new receive.
      attempt_ = {};
      return Reserve();
    }
    taken_ = std::move(result);
    jobs_ = HandOut::OfReserve(call_->environment().returns, taken_.outcome, LoggedAttempt());
    if (visibility() == LogDuration() && !jobs_.empty() && !call_->interruption()) return Release();
    Respond();
  }

  void Release() {
    ReleaseCommand command;
    command.leases = jobs_.leases();
    command.mode = ReleaseMode::kFail;
    command.delay = LogDuration();
    call_->Execute(std::move(command), [self = shared_from_this()](ExecuteResult result) {
      if (const auto failure = WholeFailure(result, self->jobs_.leases().size())) {
        self->jobs_.GiveBack();
        return self->call_->Fail(*failure);
      }
      self->jobs_.MarkDelivered();
      self->Respond();
    });
  }

  void Respond() {
    size_t bytes = 0;
    for (const PayloadRef& payload : taken_.payloads) {
      bytes += payload.bytes.size() + kReceiveOverheadBytes;
    }
    call_->Convert(bytes, [self = shared_from_this(), bytes] {
      ResponseWriter out = self->call_->NewResult(bytes);
      if (const absl::Status status = self->Write(&out); !status.ok()) {
        return self->call_->Fail(status);
      }
      self->call_->Reply(std::move(out), std::move(self->jobs_));
    });
  }

  absl::Status Write(ResponseWriter* out) const {
    if (taken_.outcome.grants.empty()) return absl::OkStatus();
    const std::string arn_prefix = filter_.wants_any_system() ? call_->ArnOf("") : "";
    const ReceiveContext context = {.filter = &filter_,
                                    .handles = &ActionStateOf(call_).handles,
                                    .arn_prefix = arn_prefix,
                                    .account = call_->environment().options.account,
                                    .wall_shift = ActionStateOf(call_).wall_shift.Now()};
    absl::Status status;
    out->BeginList("Messages", "Message");
    for (size_t i = 0; i < taken_.outcome.grants.size() && status.ok(); ++i) {
      status =
          WriteReceivedMessage(taken_.outcome.grants[i], taken_.payloads[i].bytes, context, out);
    }
    return status;
  }

  const CallPtr call_;
  const MonotonicTime began_ = MonotonicTime::Now();
  int64_t count_ = 1;
  std::optional<int64_t> wait_seconds_;
  std::optional<int64_t> visibility_seconds_;
  RequestIdentity attempt_;
  AttributeFilter filter_;

  QueueSettings settings_;
  int loads_ = 0;
  ExecuteResult taken_;
  HandOut jobs_;
};

}  // namespace

void ReceiveMessage(const CallPtr& call) { std::make_shared<Receiving>(call)->Begin(); }

}  // namespace holdfast::sqs
