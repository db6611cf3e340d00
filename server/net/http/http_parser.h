// Reads one HTTP/1.0 or HTTP/1.1 request (RFC 9112) from bytes that arrive in pieces.
//
// Boost.Beast parses. This class adds the limits, and refuses every Transfer-Encoding but a single
// "chunked": a proxy might disagree about where such a request ends.
//
// Bounds: kHeaderBytesMax for the header, and again for a chunk's size line or the trailer.
// A header has at most kHeaderFieldsMax fields.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_HTTP_HTTP_PARSER_H_
#define HOLDFAST_SERVER_NET_HTTP_HTTP_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/net/http/http_message.h"

namespace holdfast {

class HttpParser {
 public:
  static constexpr size_t kHeaderBytesMax = 16 << 10;
  static constexpr size_t kHeaderFieldsMax = 256;
  enum class State : uint8_t { kHeader, kBody, kDone, kRefused };
  struct Refusal {
    int status = 0;
    std::string message;
  };

  explicit HttpParser(size_t body_bytes_max);
  ~HttpParser();

  // Returns how many bytes it took: all, unless the request ends or is refused within them.
  size_t Feed(std::string_view bytes);

  State state() const { return state_; }
  // True once, if the client waits for "100 Continue" before it sends the body.
  bool TakeContinue() { return state_ == State::kBody && std::exchange(expects_continue_, false); }
  // Also known for most refused requests.
  bool is_head() const { return is_head_; }
  // What has arrived so far. The path may include the query until the header is complete.
  const HttpRequest& partial_request() const { return request_; }
  // Whether the target is in absolute form, with the scheme https.
  bool is_for_https() const { return is_for_https_; }
  // REQUIRES: kDone.
  HttpRequest TakeRequest() { return std::move(request_); }
  // REQUIRES: kRefused.
  const Refusal& refusal() const { return refusal_; }

 private:
  class Beast;

  // Returns how many bytes it used. The next call must begin with the others.
  size_t Parse(std::string_view bytes);
  void ReadHeader();
  // Splits the target, which is in request_.path. False: it refused the request.
  bool ReadTarget();
  void Refuse(int status, const std::string& message);
  bool wants_more() const { return state_ == State::kHeader || state_ == State::kBody; }

  const size_t body_bytes_max_;
  HttpRequest request_;
  const std::unique_ptr<Beast> beast_;
  State state_ = State::kHeader;
  std::string pending_;  // Beast takes only whole lines
  size_t header_bytes_ = 0;
  bool has_request_line_ = false;
  bool is_head_ = false;
  bool is_for_https_ = false;
  bool expects_continue_ = false;
  Refusal refusal_;
};

// "Not Found" for 404.
std::string_view HttpStatusText(int status);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_HTTP_PARSER_H_
