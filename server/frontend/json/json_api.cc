#include "server/frontend/json/json_api.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/local_call.h"
#include "server/api/failure.h"
#include "server/frontend/json/body_format.h"
#include "server/frontend/json/json_mapping.h"

namespace holdfast {
namespace {

constexpr size_t kApiCallsMax = 10'000;
constexpr size_t kApiBytesMax = 128 << 20;

}  // namespace

struct JsonApi::Call {
  const google::protobuf::MethodDescriptor* method = nullptr;
  size_t bytes = 0;
  HttpRespond respond;
  // On the loop:
  BodyFormat body_format = BodyFormat::kBase64;
  std::weak_ptr<rpc::Call> running;
};

JsonApi::~JsonApi() {
  absl::MutexLock lock(&mutex_);
  mutex_.Await(absl::Condition(
      +[](size_t* calls) { return *calls == 0; }, &calls_));
}

HttpCancel JsonApi::Handle(HttpRequest request, HttpRespond respond) {
  const auto call = std::make_shared<Call>();
  call->method = FindApiMethod(request.path);
  call->bytes = request.body.size() + request.query.size();
  call->respond = std::move(respond);
  if (std::optional<HttpResponse> refusal = Admit(*call, request)) {
    call->respond(*std::move(refusal));
    return nullptr;
  }
  loop_.Post(
      [this, call, request = std::move(request)]() mutable { Begin(call, std::move(request)); });
  return [this, call] {
    loop_.Post([call] {
      if (const auto running = call->running.lock()) running->Abort(grpc::Status::CANCELLED);
    });
  };
}

std::optional<HttpResponse> JsonApi::Admit(const Call& call, const HttpRequest& request) {
  if (call.method == nullptr) {
    return HttpError(
        404,
        "There is no such method. Paths look like /v1/Holdfast/ListQueues, and streams need gRPC.");
  }
  const bool reads = IsReadMethod(*call.method);
  if (request.method != "POST" && !(reads && request.is_read())) {
    return WrongHttpMethod(reads ? "GET, HEAD, POST" : "POST");
  }
  // A browser sends this type to another site only after a CORS preflight, which is refused above.
  if (request.method == "POST" && request.content_type != "application/json") {
    return HttpError(415, "POST requires the header Content-Type: application/json.");
  }
  absl::MutexLock lock(&mutex_);
  if (calls_ >= kApiCallsMax || bytes_ + call.bytes > kApiBytesMax) {
    return ApiError(FailureOf(absl::ResourceExhaustedError("")).ToGrpc());
  }
  ++calls_;
  bytes_ += call.bytes;
  return std::nullopt;
}

void JsonApi::Begin(const std::shared_ptr<Call>& call, HttpRequest request) {
  // A cancelled call stays in flight until its handler has finished.
  const std::shared_ptr<void> in_flight(nullptr,
                                        [this, bytes = call->bytes](void*) { End(bytes); });
  rpc::LocalRequest local;
  local.method = methods_->Find(
      absl::StrCat("/", call->method->service()->full_name(), "/", call->method->name()));
  local.connection = request.connection;
  local.authorization = request.authorization;
  local.encode = [call, request = std::move(request)](std::string* out) mutable {
    const absl::StatusOr<BodyFormat> format = TakeBodyFormat(&request.query);
    if (!format.ok()) return FailureOf(format.status()).ToGrpc();
    call->body_format = *format;
    return EncodeApiRequest(*call->method->input_type(), request, out);
  };
  local.done = [call, in_flight](const grpc::Status& status, const std::string& encoded) {
    if (!status.ok()) return call->respond(ApiError(status));
    HttpResponse response = ApiResponse(*call->method->output_type(), encoded);
    ApplyBodyFormat(call->body_format, &response.body);
    call->respond(std::move(response));
  };
  call->running = rpc::StartLocalCall(methods_, &loop_, std::move(local));
}

void JsonApi::End(size_t bytes) {
  absl::MutexLock lock(&mutex_);
  --calls_;
  bytes_ -= bytes;
}

}  // namespace holdfast
