// The way from a pusher to the receivers: HTTP in a node, and a model in the simulator.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_SENDER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_SENDER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

// One try of one job at one subscriber that has a URL.
struct PushAttempt {
  std::shared_ptr<const PushSettings> settings = nullptr;
  size_t subscriber = 0;  // its place in the settings
  std::string queue = {};
  Job job = {};  // as it was handed out
  PayloadRef payload = {};
  uint32_t tries = 0;  // at this subscriber, including this one
  LogTime now = {};
  bool wants_result = false;
};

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
};
using PushAnswered = absl::AnyInvocable<void(PushAnswer) &&>;

// Thread-safety: thread-safe.
class PushSender {
 public:
  virtual ~PushSender() = default;

  // Never blocks. `done` is called exactly once, on any thread, and no later than shortly after the
  // settings' timeout.
  virtual void Send(PushAttempt attempt, PushAnswered done) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_SENDER_H_
