// Collects what matters of a response, from the lines and the body that libcurl has parsed.
//
// A 2xx counts only once it has ended. Without chunks or a stated length, it ends when the receiver
// closes the connection. Any other status counts as soon as its head is complete.
//
// Bounds: kHeadBytesMax and kHeadLinesMax for all heads and trailers together. It keeps the first
// bytes of the body, and discards the rest.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_ANSWER_READER_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_ANSWER_READER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "server/net/http_client/push_answer.h"

namespace holdfast {

class PushAnswerReader {
 public:
  static constexpr size_t kHeadBytesMax = 64 << 10;
  // libcurl keeps each line until the next request, in about 100 bytes more.
  static constexpr size_t kHeadLinesMax = 1000;
  static constexpr size_t kTextBytesMax = 1 << 10;

  // `success_bytes_max`: how much to keep of the body of a 2xx. Of others it keeps kTextBytesMax.
  explicit PushAnswerReader(size_t success_bytes_max) : success_bytes_max_(success_bytes_max) {}

  // `line` has its line end, and `status` is that of its head. Returns false to end the request.
  bool AddHeadLine(std::string_view line, uint32_t status);
  void AddBody(std::string_view bytes);

  bool has_begun() const { return head_lines_ > 0; }
  // The final status. 0 until its head is complete.
  uint32_t status_code() const { return answer_.status_code; }

  // Returns the answer. `failure`: why the response is missing or unfinished, or nullopt if it has
  // ended. `now`: the time of day. Call it once.
  PushAnswer Take(std::optional<std::string> failure, absl::Time now);

 private:
  struct Head {
    bool has_status_line = false;
    bool has_framing = false;
    std::string content_type = {};
    std::string retry_after = {};
    std::string date = {};
    std::string location = {};
  };

  void AddField(std::string_view line);

  const size_t success_bytes_max_;
  size_t head_bytes_ = 0;
  size_t head_lines_ = 0;
  Head head_;
  std::string flaw_;  // why it has ended the request
  PushAnswer answer_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_ANSWER_READER_H_
