// The headers and trailers of gRPC, as in
// https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_HTTP2_GRPC_HEADERS_H_
#define HOLDFAST_SERVER_NET_HTTP2_GRPC_HEADERS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rpc/method_table.h"
#include "rpc/response_headers.h"

struct nghttp2_session;

namespace holdfast {

// Counted as HTTP/2 does: each field's name and value, plus 32.
inline constexpr uint32_t kGrpcHeaderBytesMax = 16 << 10;

class GrpcRequestHeaders {
 public:
  // REQUIRES: nghttp2 has validated the field, so it contains no NUL.
  void Add(const rpc::MethodTable& table, std::string_view name, std::string_view value);

  // An error if these are not the headers of a gRPC call that we can read.
  grpc::Status Check() const;
  std::string_view http_status() const;

  // nullptr: the path is unknown.
  const rpc::Method* method() const { return method_; }
  std::optional<int64_t> timeout_micros() const { return timeout_micros_; }
  bool declares_compression() const { return encoding_ == Encoding::kZlib; }
  std::string_view Metadata(std::string_view name) const;
  size_t held_bytes() const { return metadata_.size(); }

 private:
  enum class Encoding : uint8_t { kIdentity, kZlib, kUnknown };

  const rpc::Method* method_ = nullptr;
  std::optional<int64_t> timeout_micros_;
  std::string metadata_;  // name NUL value NUL ...
  size_t size_bytes_ = 0;
  Encoding encoding_ = Encoding::kIdentity;
  bool is_post_ = false;
  bool is_grpc_ = false;
  bool has_bad_timeout_ = false;
};

// Queues one HEADERS frame. It has the response's headers unless `http_status` is empty. It has the
// trailers, and ends the stream, unless `status` is nullptr. `more` follows the response's headers.
// REQUIRES: `http_status` is a literal.
void SubmitGrpcHeaders(nghttp2_session* session, int32_t stream, std::string_view http_status,
                       const grpc::Status* status, const rpc::ResponseHeaders& more = {});

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_GRPC_HEADERS_H_
