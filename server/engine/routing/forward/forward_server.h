// Executes the commands that other nodes pass on to the shard that leads here, and answers them.
//
// It executes only while the shard leads, and never passes on further: who asked looks for the
// leader. A command that is out of turn in its chain is answered UNAVAILABLE.
//
// Thread-safety: loop-bound with its shard, which outlives it; a reply is sent from any thread.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_SERVER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_SERVER_H_

#include <cstddef>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "server/engine/hand_out.h"
#include "server/engine/routing/forward/forward_chains.h"
#include "server/engine/routing/forward/forward_codec.h"
#include "server/engine/shard/pacing/enqueue_gate.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class ForwardServer {
 public:
  struct Options {
    // Of the payloads in one reply, besides the first: what is granted beyond is given back.
    size_t reply_bytes_max = 32 << 20;
    // Whether the node takes new jobs; nullptr: always. Outlives this.
    const EnqueueGate* gate = nullptr;
  };
  using Reply = absl::AnyInvocable<void(std::shared_ptr<const std::string>) &&>;

  ForwardServer(const Options& options, Executor* loop, Shard* shard)
      : options_(options),
        loop_(loop),
        shard_(shard),
        returns_([this](const Command& command) { SubmitReturn(command); }) {}

  void Handle(std::shared_ptr<const std::string> request, Reply reply);

 private:
  void Execute(const ForwardRequest& request, ExecuteDone done);
  void Answer(ExecuteResult result, Reply reply);
  // From any thread.
  void SubmitReturn(const Command& command);

  const Options options_;
  Executor* const loop_;
  Shard* const shard_;
  ForwardChains chains_;
  ReturnPath returns_;  // for the jobs that do not fit into a reply
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_SERVER_H_
