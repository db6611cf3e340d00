#include "server/frontend/json/json_call.h"

#include <google/protobuf/empty.pb.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/warnings/warning_kind.h"
#include "rpc/call_driver.h"
#include "rpc/request_budget.h"
#include "server/api/failure.h"
#include "server/api/request_identity.h"
#include "server/frontend/json/body_format.h"
#include "server/frontend/json/http_habits.h"
#include "server/frontend/json/json_mapping.h"
#include "server/frontend/json/json_warnings.h"

namespace holdfast {
namespace {

// Converting this much takes about a millisecond at worst.
constexpr size_t kJsonOnLoopBytesMax = 16 << 10;

class JsonCall final : public std::enable_shared_from_this<JsonCall>, private rpc::Wire {
 public:
  JsonCall(JsonCallEnvironment* environment, const JsonMethod& method, HttpRequest&& request,
           HttpRespond&& respond)
      : usage_(environment->usage.Token()),
        environment_(environment),
        hands_out_jobs_(method.hands_out_jobs),
        request_bytes_(request.body.size() + request.query.size()),
        authorization_(std::move(request.authorization)),
        respond_(std::move(respond)),
        response_(method.served->response->New()),
        method_(WithOwnResponse(*method.served)),
        share_(environment->table->budget()),
        driver_(environment->table, request.loop, std::move(request.connection), this),
        request_(std::make_unique<HttpRequest>(std::move(request))) {
    environment_->request_bytes += request_bytes_;
  }

  ~JsonCall() {
    environment_->request_bytes -= request_bytes_;
    if (is_abandoned_) --environment_->abandoned_calls;
  }

  void Start() { driver_.Start(&method_, shared_from_this()); }

  // REQUIRES: it has not responded.
  void Cancel() {
    is_abandoned_ = true;
    ++environment_->abandoned_calls;
    driver_.Abort(grpc::Status::CANCELLED);
  }

 private:
  using Delivery = rpc::CallDriver::Delivery;
  enum class Reading : uint8_t { kNotBegun, kConverting, kConverted };

  // Tells the driver what became of a response, when the HTTP server lets go of it.
  struct Receipt {
    explicit Receipt(std::shared_ptr<JsonCall> its_call) : call(std::move(its_call)) {}
    ~Receipt() { call->driver_.OnClosed(delivery); }

    const std::shared_ptr<JsonCall> call;
    Delivery delivery = Delivery::kSent;
  };

  // The driver encodes the response that it owns. So it gets an empty one, and the handler ours.
  rpc::Method WithOwnResponse(const rpc::Method& served) {
    return {
        .path = served.path,
        .audience = served.audience,
        .request = served.request,
        .response = &google::protobuf::Empty::default_instance(),
        .handler = [this, &served](rpc::Call* call, const rpc::Message* request, rpc::Message*) {
          served.handler(call, request, response_.get());
        }};
  }

  std::string_view Metadata(std::string_view name) const override {
    if (name == kRejectWarningsHeader) return warnings_.rejected;
    if (name == kAcceptHeader) return warnings_.accepted;
    if (name == kIdempotencyKeyHeader) return idempotency_key_;
    return name == "authorization" ? authorization_ : std::string_view();
  }

  // The guard has admitted the call by now.
  Input Read(rpc::Received* message) override {
    if (reading_ == Reading::kNotBegun) BeginReading();
    if (reading_ != Reading::kConverted) return Input::kPending;
    if (!encoding_.ok()) {
      driver_.Abort(encoding_);
      return Input::kPending;
    }
    *message = {encoded_, encoded_.size()};
    return Input::kMessage;
  }

  void BeginReading() {
    if (request_bytes_ <= kJsonOnLoopBytesMax) {
      reading_ = Reading::kConverted;
      return Encode();
    }
    reading_ = Reading::kConverting;
    environment_->converter->Post([self = shared_from_this()] {
      self->Encode();
      self->driver_.loop()->Post([self] {
        self->reading_ = Reading::kConverted;
        self->driver_.OnReadable();
      });
    });
  }

  // On either thread. The table bounds the message's items before it parses these bytes.
  void Encode() {
    const std::unique_ptr<HttpRequest> request = std::move(request_);
    absl::StatusOr<HttpWarningSettings> warnings = TakeWarningSettings(request.get());
    if (!warnings.ok()) {
      encoding_ = FailureOf(warnings.status()).ToGrpc();
      return;
    }
    warnings_ = *std::move(warnings);
    const absl::StatusOr<BodyFormat> format = TakeBodyFormat(&request->query);
    format_ = format.value_or(format_);
    encoding_ = format.ok()
                    ? EncodeApiRequest(*method_.request->GetDescriptor(), *request, &encoded_)
                    : FailureOf(format.status()).ToGrpc();
    const std::string_view key = request->Header(kIdempotencyKeyHeader);
    if (!encoding_.ok() || key.empty() || !environment_->compares_requests()) return;
    idempotency_key_ = key;
    if (const auto violation =
            UseIdempotencyKey(*method_.request->GetDescriptor(), key, &encoded_)) {
      encoding_ = FailureOf(*violation).ToGrpc();
    }
  }

  void Release() override { std::string().swap(encoded_); }
  bool Hold(size_t extra_bytes) override { return share_.Add(extra_bytes); }
  void Write(std::string) override {}

  void End(const grpc::Status& status, std::string*) override {
    has_ended_ = true;
    if (!status.ok()) return Respond(ApiError(status));
    if (!warnings_.silenced.empty()) RemoveSilencedWarnings(warnings_.silenced, response_.get());
    if (const grpc::Status items = StatusOfItems(*response_); !items.ok()) {
      return Respond(ApiError(items));
    }
    if (response_->ByteSizeLong() <= kJsonOnLoopBytesMax) return Respond(TakeResponse());
    environment_->converter->Post([self = shared_from_this()] {
      self->driver_.loop()->Post([self, response = self->TakeResponse()]() mutable {
        self->Respond(std::move(response));
      });
    });
  }

  // A response that is on its way stays so, and its receipt closes the call.
  void Break(const grpc::Status& status) override {
    if (!std::exchange(has_ended_, true)) Respond(ApiError(status));
  }

  // On either thread.
  HttpResponse TakeResponse() { return ApiResponse(*std::exchange(response_, nullptr), format_); }

  void Respond(HttpResponse response) {
    if (hands_out_jobs_ && response.status == 200) {
      response.undelivered = [receipt = std::make_shared<Receipt>(shared_from_this())] {
        receipt->delivery = Delivery::kLost;
      };
    } else {
      driver_.OnClosed(hands_out_jobs_ ? Delivery::kLost : Delivery::kSent);
    }
    respond_(std::move(response));
  }

  const std::shared_ptr<void> usage_;  // first, so that it goes last
  JsonCallEnvironment* const environment_;
  const bool hands_out_jobs_;
  const size_t request_bytes_;
  const std::string authorization_;
  const HttpRespond respond_;
  std::unique_ptr<rpc::Message> response_;
  const rpc::Method method_;
  rpc::RequestBudget::Share share_;
  rpc::CallDriver driver_;
  Reading reading_ = Reading::kNotBegun;
  bool has_ended_ = false;
  bool is_abandoned_ = false;

  // The converter's while Reading::kConverting.
  std::unique_ptr<HttpRequest> request_;  // nullptr after Encode, so that a long poll stays small
  BodyFormat format_ = BodyFormat::kBase64;
  HttpWarningSettings warnings_;
  std::string idempotency_key_;
  std::string encoded_;
  grpc::Status encoding_;
};

}  // namespace

HttpCancel StartJsonCall(JsonCallEnvironment* environment, const JsonMethod& method,
                         HttpRequest&& request, HttpRespond&& respond) {
  const auto call =
      std::make_shared<JsonCall>(environment, method, std::move(request), std::move(respond));
  call->Start();
  // The call lives until it has responded, and the connection cancels only before that. It responds
  // on the connection's loop, so the two cannot cross.
  return [waiting = call.get()] { waiting->Cancel(); };
}

}  // namespace holdfast
