// Any bytes as an HTTP request to the API, and as a job's body in a response. Nothing crashes, the
// request does not depend on how its bytes were split, and only valid JSON goes in or out.

#include <google/protobuf/message.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/json_syntax.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/frontend/json/body_format.h"
#include "server/frontend/json/json_mapping.h"
#include "server/frontend/json/json_warnings.h"
#include "server/net/http/http_parser.h"

namespace {

bool IsJson(std::string_view text) {
  // nlohmann stops reading at NUL.
  return text.find('\0') == std::string_view::npos && nlohmann::json::accept(text);
}

void CheckAsBodyOfResponse(std::string_view bytes) {
  holdfast::v1::PeekResponse peeked;
  peeked.mutable_job()->set_body(std::string(bytes));
  const std::string response = holdfast::ApiResponse(peeked, holdfast::BodyFormat::kJson).body;
  CHECK(IsJson(response));
  const nlohmann::json job = nlohmann::json::parse(response)["job"];
  CHECK_EQ(job.count("body") + job.count("text") + job.count("json"), 1u);
  if (job.contains("text")) CHECK(job["text"].get<std::string>() == bytes);
  if (job.contains("json")) CHECK(job["json"] == nlohmann::json::parse(bytes));
}

void CheckAsRequest(holdfast::HttpRequest request) {
  if (!holdfast::TakeWarningSettings(&request).ok()) return;
  if (!holdfast::TakeBodyFormat(&request.query).ok()) return;
  const auto* const method = holdfast::FindApiMethod(request.path);
  const auto* const type =
      method != nullptr ? method->input_type() : holdfast::v1::PeekRequest::descriptor();
  std::string encoded;
  const grpc::Status status = holdfast::EncodeApiRequest(*type, request, &encoded);
  if (!status.ok()) {
    CHECK_EQ(holdfast::ApiError(status).status, 400);
    return;
  }
  const bool is_blank = request.body.find_first_not_of(" \t\r\n\xEF\xBB\xBF") == std::string::npos;
  const size_t mark = request.body.starts_with("\xEF\xBB\xBF") ? 3 : 0;
  CHECK(is_blank || holdfast::HasJsonSyntax(request.body.substr(mark)));
  const std::unique_ptr<google::protobuf::Message> message(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
  CHECK(message->ParseFromString(encoded));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using holdfast::HttpParser;
  constexpr size_t kBodyBytesMax = 4096;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  CheckAsBodyOfResponse(bytes);
  HttpParser whole(kBodyBytesMax);
  const size_t taken = whole.Feed(bytes);
  CHECK_LE(taken, size);
  HttpParser split(kBodyBytesMax);
  size_t fed = 0;
  while (fed < size && split.Feed(bytes.substr(fed, 1)) == 1) ++fed;
  if (whole.state() != HttpParser::State::kDone) return 0;
  const holdfast::HttpRequest request = whole.TakeRequest();
  CHECK_LE(request.body.size(), kBodyBytesMax);
  CHECK_LE(request.headers.size(), HttpParser::kHeaderFieldsMax);
  CHECK(split.state() == HttpParser::State::kDone);
  CHECK_EQ(fed, taken);
  CHECK(split.TakeRequest() == request);
  CheckAsRequest(request);
  return 0;
}
