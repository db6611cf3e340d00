// The way from a pusher to the receivers: HTTP in a node, and a model in the simulator.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_SENDER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_SENDER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/types.h"
#include "queue/model/job.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/codec/push_codec.h"
#include "server/net/http_client/push_answer.h"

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
  std::string former_cluster = {};  // that issued the job's id (former_clusters.h). Empty: this one
};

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
