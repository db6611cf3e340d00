// Executes the commands that other nodes pass on to the shard that leads here, and answers them.
//
// It executes only while the shard leads, and never passes on further: who asked looks for the
// leader. A command that is out of turn in its chain is answered UNAVAILABLE.
//
// It also takes the shard's other requests in a placed cluster: reads, watches and notices.
//
// Thread-safety: loop-bound with its shard, which outlives it; a reply is sent from any thread.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_SERVER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_SERVER_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "server/engine/hand_out.h"
#include "server/engine/routing/forward/forward_chains.h"
#include "server/engine/routing/forward/forward_codec.h"
#include "server/engine/routing/forward/read_server.h"
#include "server/engine/routing/forward/watch_server.h"
#include "server/engine/shard/holder_registry.h"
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
    ShardId shard = {};
    // Hears the notices of ended leases; nullptr: they are dropped. Outlives this.
    HolderRegistry* holders = nullptr;
    std::function<void()> on_lost = nullptr;   // as Shard::Parts::on_lost
    std::function<bool()> has_copy = nullptr;  // see ReadServer
    std::atomic<size_t>* watches = nullptr;    // see WatchServer. Outlives this
  };
  using Reply = absl::AnyInvocable<void(std::shared_ptr<const std::string>) &&>;

  ForwardServer(const Options& options, Executor* loop, Shard* shard)
      : options_(options),
        loop_(loop),
        shard_(shard),
        returns_([this](const Command& command) { SubmitReturn(command); }),
        reads_(loop, shard, options.has_copy),
        watches_(loop, shard, options.watches) {}

  void Handle(std::shared_ptr<const std::string> request, Reply reply);

 private:
  void HandleOther(const std::shared_ptr<const std::string>& request, Reply reply);
  void HandlePlaced(const ForwardRequest& request, Reply reply);
  void HearNotice(std::string_view bytes);
  ShardFacts FactsFor(NodeId asker) const;
  void Execute(const ForwardRequest& request, ExecuteDone done);
  void Answer(ExecuteResult result, Reply reply, const ShardFacts& facts = {});
  // From any thread.
  void SubmitReturn(const Command& command);

  const Options options_;
  Executor* const loop_;
  Shard* const shard_;
  ForwardChains chains_;
  ReturnPath returns_;  // for the jobs that do not fit into a reply
  ReadServer reads_;
  WatchServer watches_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_SERVER_H_
