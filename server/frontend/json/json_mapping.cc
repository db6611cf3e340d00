#include "server/frontend/json/json_mapping.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/escapes.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "proto/methods.h"
#include "server/api/failure.h"
#include "server/api/outcome_table.h"
#include "server/frontend/json/json_request.h"
#include "server/frontend/json/json_response.h"
#include "server/frontend/json/openapi_file.h"

namespace holdfast {
namespace {

namespace pb = google::protobuf;

constexpr std::string_view kApiServices[] = {
    "holdfast.v1.Holdfast",      "holdfast.v1.Admin",
    "holdfast.v1.Cluster",       "holdfast.auth.v1.Tokens",
    "holdfast.manage.v1.Manage", "holdfast.schedule.v1.Schedules",
    "holdfast.push.v1.Push",     "holdfast.placement.v1.Placement",
    "holdfast.manage.v1.Support"};
// Errors quote the query, which may have kilobytes.
constexpr size_t kJsonErrorBytesMax = 300;

absl::Status BadApiRequest(std::string_view why) {
  return absl::InvalidArgumentError(Printable(why.substr(0, kJsonErrorBytesMax)));
}

absl::StatusOr<std::string> DecodedQueryText(const std::string& text) {
  std::optional<std::string> decoded = PercentDecoded(text, kFormSyntax);
  if (decoded) return *std::move(decoded);
  return BadApiRequest("A % in the query lacks its two hexadecimal digits: " + text);
}

// Adds the parameter `name`, such as "next.queue", to `json`. Numbers may stay strings.
absl::Status SetQueryParameter(const pb::Descriptor* type, const std::string& name,
                               const std::string& value, nlohmann::json* json) {
  const pb::FieldDescriptor* field = nullptr;
  for (const std::string& part : std::vector<std::string>(absl::StrSplit(name, '.'))) {
    field = type == nullptr ? nullptr : FindJsonField(*type, part);
    if (field == nullptr) return BadApiRequest("The request has no field '" + name + "'.");
    if (json->is_string()) break;
    json = &(*json)[field->name()];
    if (field->is_repeated()) json = &json->emplace_back();
    type = field->is_repeated() ? nullptr : field->message_type();
  }
  if (!json->is_null()) return BadApiRequest("The query sets '" + name + "' twice.");
  *json = value;
  if (bool flag = false; field != nullptr && field->type() == pb::FieldDescriptor::TYPE_BOOL &&
                         absl::SimpleAtob(value, &flag)) {
    *json = flag;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> QueryAsJson(const pb::Descriptor& type, const std::string& query) {
  nlohmann::json json = nlohmann::json::object();
  for (const absl::string_view parameter : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> sides =
        absl::StrSplit(parameter, absl::MaxSplits('=', 1));
    ASSIGN_OR_RETURN(const std::string name, DecodedQueryText(sides.first));
    ASSIGN_OR_RETURN(const std::string value, DecodedQueryText(sides.second));
    RETURN_IF_ERROR(SetQueryParameter(&type, name, value, &json));
  }
  try {
    return json.dump();
  } catch (const nlohmann::json::type_error&) {
    return BadApiRequest("The query is not UTF-8.");
  }
}

// The request as JSON. `query`: holds the result for a GET.
absl::StatusOr<std::string_view> JsonOfApiRequest(const pb::Descriptor& type,
                                                  const HttpRequest& request, std::string* query) {
  if (request.is_read()) {
    if (!request.body.empty())
      return BadApiRequest("GET takes its fields in the query. To send a body, use POST.");
    ASSIGN_OR_RETURN(*query, QueryAsJson(type, request.query));
    return std::string_view(*query);
  }
  if (!request.query.empty())
    return BadApiRequest("POST takes its fields in the body, not in the query.");
  std::string_view json = request.body;
  // Editors on Windows begin files with a byte order mark.
  if (json.starts_with("\xEF\xBB\xBF")) json.remove_prefix(3);
  const size_t first = json.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return std::string_view("{}");
  if (json[first] != '{') return BadApiRequest("The body must be a JSON object in UTF-8.");
  return json;
}

int HttpStatusOfReason(const std::string& reason) {
  for (const auto answers : {OutcomeAnswers(), TroubleAnswers()}) {
    for (const Answer& answer : answers) {
      if (!answer.ok() && answer.reason == reason) return answer.http;
    }
  }
  return 500;
}

}  // namespace

const pb::MethodDescriptor* FindApiMethod(std::string_view path) {
  if (!path.starts_with(kApiPathPrefix)) return nullptr;
  const std::string rest(path.substr(kApiPathPrefix.size()));
  const std::vector<std::string> names = absl::StrSplit(rest, '/');
  if (names.size() != 2) return nullptr;
  const pb::ServiceDescriptor* service = nullptr;
  for (const std::string_view name : kApiServices) {
    if (name.substr(name.rfind('.') + 1) != names[0]) continue;
    service = pb::DescriptorPool::generated_pool()->FindServiceByName(std::string(name));
  }
  if (service == nullptr) return nullptr;
  const pb::MethodDescriptor* const method = service->FindMethodByName(names[1]);
  if (method == nullptr || method->client_streaming() || method->server_streaming()) return nullptr;
  return method;
}

bool IsReadMethod(const pb::MethodDescriptor& method) {
  return std::ranges::any_of(methods::kAll, [&method](const methods::Options& options) {
    return options.allows_get && options.name == method.name() &&
           options.service == method.service()->full_name();
  });
}

grpc::Status EncodeApiRequest(const pb::Descriptor& type, const HttpRequest& request,
                              std::string* out) {
  std::string query;
  const absl::StatusOr<std::string_view> json = JsonOfApiRequest(type, request, &query);
  if (!json.ok()) return FailureOf(json.status()).ToGrpc();
  out->clear();
  const Violation violation = EncodeJsonRequest(type, *json, out);
  return violation == nullptr ? grpc::Status() : FailureOf(*violation).ToGrpc();
}

HttpResponse ApiResponse(const pb::Message& message, BodyFormat format) {
  HttpResponse response = {.status = 200, .content_type = "application/json"};
  if (const absl::Status status = AppendJsonResponse(message, format, &response.body); !status.ok())
    return HttpError(500, absl::StrCat("The response has no JSON form: ", status.message()));
  response.body += '\n';
  return response;
}

HttpResponse ApiError(const grpc::Status& status) {
  google::rpc::Status error;
  if (status.error_details().empty() || !error.ParseFromString(status.error_details())) {
    error.set_code(status.error_code());
    error.set_message(Printable(status.error_message()));
  }
  HttpResponse response = ApiResponse(error);
  response.status = status.error_code() == grpc::StatusCode::UNAVAILABLE ? 503 : 500;
  for (const pb::Any& detail : error.details()) {
    if (google::rpc::ErrorInfo info; detail.UnpackTo(&info)) {
      response.status = HttpStatusOfReason(info.reason());
    } else if (google::rpc::RetryInfo retry; detail.UnpackTo(&retry)) {
      const pb::Duration& delay = retry.retry_delay();
      response.headers.push_back(
          absl::StrCat("Retry-After: ", delay.seconds() + (delay.nanos() > 0 ? 1 : 0)));
    }
  }
  if (response.status == 401) response.headers.emplace_back("WWW-Authenticate: Bearer");
  return response;
}

HttpResponse ServeOpenApi(const HttpRequest& request) {
  if (!request.path.ends_with(kOpenApiPath)) return HttpError(404, "There is no such path.");
  if (!request.is_read()) return WrongHttpMethod("GET, HEAD");
  return {.content_type = "application/json", .body = std::string(OpenApiFile())};
}

}  // namespace holdfast
