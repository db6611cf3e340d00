// Any bytes as an HTTP request to the API: nothing crashes, and the request does not depend on how
// its bytes were split.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/frontend/json/json_mapping.h"
#include "server/net/http/http_parser.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using holdfast::HttpParser;
  constexpr size_t kBodyBytesMax = 4096;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  HttpParser whole(kBodyBytesMax);
  const size_t taken = whole.Feed(bytes);
  CHECK_LE(taken, size);
  HttpParser split(kBodyBytesMax);
  size_t fed = 0;
  while (fed < size && split.Feed(bytes.substr(fed, 1)) == 1) ++fed;
  if (whole.state() != HttpParser::State::kDone) return 0;
  const holdfast::HttpRequest request = whole.TakeRequest();
  CHECK_LE(request.body.size(), kBodyBytesMax);
  CHECK(split.state() == HttpParser::State::kDone);
  CHECK_EQ(fed, taken);
  CHECK(split.TakeRequest() == request);

  const auto* const method = holdfast::FindApiMethod(request.path);
  const auto* const type =
      method != nullptr ? method->input_type() : holdfast::v1::PeekRequest::descriptor();
  const auto encoded = holdfast::EncodeApiRequest(*type, request);
  CHECK(encoded.ok() || !encoded.status().message().empty());
  return 0;
}
