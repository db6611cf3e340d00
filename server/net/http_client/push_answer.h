// The outcome of one HTTP request. Thread-safety: a value.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_ANSWER_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_ANSWER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/types.h"

namespace holdfast {

struct PushAnswer {
  uint32_t status_code = 0;  // 0: there was no answer
  // The start of the answer's body: 1 KiB, or for a 2xx that was wanted as a result, up to
  // kResultBytesMax. Without an answer, a sentence that says why.
  std::string text = {};
  bool is_cut = false;
  bool is_json = false;  // by its Content-Type
  std::optional<LogDuration> retry_after = std::nullopt;
  // There is no answer, and neither the job nor the receiver is to blame: this node is stopping, or
  // has run out of connections.
  bool is_unsent = false;
  // With is_unsent: the request had begun to leave, so the receiver may have it.
  bool was_interrupted = false;
  // A 2xx without chunks or a length, whose connection broke or was still open at the timeout. It
  // counts as a failure, because the receiver may have crashed.
  bool was_reset = false;
};
using PushAnswered = absl::AnyInvocable<void(PushAnswer) &&>;

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_ANSWER_H_
