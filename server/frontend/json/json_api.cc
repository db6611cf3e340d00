#include "server/frontend/json/json_api.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/service.h"
#include "server/api/failure.h"
#include "server/frontend/json/json_mapping.h"

namespace holdfast {
namespace {

constexpr size_t kApiAbandonedCallsMax = 10'000;
constexpr size_t kApiBytesMax = 128 << 20;

// `method`: nullptr if the path names none.
std::optional<HttpResponse> RefusalOfApiRequest(const JsonMethod* method,
                                                const HttpRequest& request,
                                                const JsonCallEnvironment& calls) {
  if (method == nullptr) {
    return HttpError(
        404,
        "There is no such method. Paths look like /v1/Holdfast/ListQueues, and streams need gRPC.");
  }
  const bool is_post = request.method == "POST";
  if (!is_post && !(method->allows_get && request.is_read())) {
    return WrongHttpMethod(method->allows_get ? "GET, HEAD, POST" : "POST");
  }
  // A browser sends this type to another site only after a CORS preflight, which is refused above.
  if (is_post && request.content_type != "application/json") {
    return HttpError(415, "POST requires the header Content-Type: application/json.");
  }
  if (calls.abandoned_calls >= kApiAbandonedCallsMax ||
      calls.request_bytes + request.body.size() + request.query.size() > kApiBytesMax) {
    return ApiError(FailureOf(absl::ResourceExhaustedError("")).ToGrpc());
  }
  return std::nullopt;
}

}  // namespace

JsonApi::JsonApi(const rpc::MethodTable* table, std::function<bool()> compares_requests) {
  environment_.compares_requests = std::move(compares_requests);
  environment_.table = table;
  environment_.converter = &converter_;
}

JsonApi::~JsonApi() { environment_.usage.AwaitUnused(); }

void JsonApi::ListMethods() {
  for (const rpc::Service* const service : environment_.table->services()) {
    for (const rpc::Method& served : service->methods()) {
      const std::string path =
          absl::StrCat(std::string(kApiPathPrefix), served.path.substr(served.path.rfind('.') + 1));
      const auto* const method = FindApiMethod(path);
      if (method == nullptr || method->service()->full_name() != service->name()) continue;
      methods_[path] = {.served = &served,
                        .allows_get = IsReadMethod(*method),
                        .hands_out_jobs = method->full_name() == "holdfast.v1.Holdfast.Reserve"};
    }
  }
}

HttpCancel JsonApi::Handle(HttpRequest&& request, HttpRespond&& respond) {
  absl::call_once(listed_, &JsonApi::ListMethods, this);
  const auto found = methods_.find(request.path);
  const JsonMethod* const method = found == methods_.end() ? nullptr : &found->second;
  if (std::optional<HttpResponse> refusal = RefusalOfApiRequest(method, request, environment_)) {
    respond(*std::move(refusal));
    return nullptr;
  }
  return StartJsonCall(&environment_, *method, std::move(request), std::move(respond));
}

}  // namespace holdfast
