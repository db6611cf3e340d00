#include "server/frontend/http/json_api.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "server/answer/failure.h"
#include "server/frontend/http/json_mapping.h"

namespace holdfast {
namespace {

constexpr size_t kApiCallsMax = 10'000;
constexpr size_t kApiBytesMax = 128 << 20;

bool IsLocalhostOrAddress(const std::string& host) {
  const std::string name = host.substr(0, host.find(':'));
  return name == "localhost" || name.starts_with('[') ||
         name.find_first_not_of("0123456789.") == std::string::npos;
}

HttpResponse ResponseOfCall(const google::protobuf::MethodDescriptor& method, grpc::Status status,
                            const grpc::ByteBuffer& bytes) {
  grpc::Slice slice;
  if (status.ok()) status = bytes.DumpToSingleSlice(&slice);
  if (!status.ok()) return ApiError(status);
  return ApiResponse(*method.output_type(),
                     std::string(reinterpret_cast<const char*>(slice.begin()), slice.size()));
}

}  // namespace

struct JsonApi::Call {
  const google::protobuf::MethodDescriptor* method = nullptr;
  size_t bytes = 0;
  HttpRespond respond;
  grpc::ClientContext context;
  grpc::ByteBuffer request;
  grpc::ByteBuffer response;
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
  loop_.Post([this, call, request = std::move(request)] { Begin(call, request); });
  return [this, call] { loop_.Post([call] { call->context.TryCancel(); }); };
}

std::optional<HttpResponse> JsonApi::Admit(const Call& call, const HttpRequest& request) {
  if (hosts_ == Hosts::kLocal && !IsLocalhostOrAddress(request.host)) {
    return HttpError(
        403,
        "This node listens on loopback, so the Host header must be localhost or an IP address.");
  }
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

void JsonApi::Begin(const std::shared_ptr<Call>& call, const HttpRequest& request) {
  const absl::StatusOr<std::string> encoded =
      EncodeApiRequest(*call->method->input_type(), request);
  if (!encoded.ok()) return End(*call, ApiError(FailureOf(encoded.status()).ToGrpc()));
  const grpc::Slice slice(*encoded);
  call->request = grpc::ByteBuffer(&slice, 1);
  const std::string name =
      absl::StrCat("/", call->method->service()->full_name(), "/", call->method->name());
  grpc::GenericStub(channel_).UnaryCall(
      &call->context, name, grpc::StubOptions(), &call->request, &call->response,
      [this, held = call](const grpc::Status& status) mutable {
        // The lock keeps the destructor waiting until Post has returned. The call moves on, because
        // gRPC's thread must not be the one that releases the channel.
        absl::MutexLock lock(&mutex_);
        loop_.Post([this, status, done = std::move(held)] {
          End(*done, ResponseOfCall(*done->method, status, done->response));
        });
      });
}

void JsonApi::End(const Call& call, HttpResponse response) {
  call.respond(std::move(response));
  absl::MutexLock lock(&mutex_);
  --calls_;
  bytes_ -= call.bytes;
}

}  // namespace holdfast
