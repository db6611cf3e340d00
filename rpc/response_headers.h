// Metadata that a server adds to the headers of a response.
//
// Plain values. Thread-safety: thread-compatible.

#ifndef HOLDFAST_RPC_RESPONSE_HEADERS_H_
#define HOLDFAST_RPC_RESPONSE_HEADERS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::rpc {

struct ResponseHeader {
  std::string_view name = {};  // a lowercase literal
  std::string value = {};      // visible ASCII
};

inline constexpr size_t kResponseHeadersMax = 3;
using ResponseHeaders = std::vector<ResponseHeader>;

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_RESPONSE_HEADERS_H_
