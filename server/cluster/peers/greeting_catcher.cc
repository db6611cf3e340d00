#include "server/cluster/peers/greeting_catcher.h"

#include <utility>

#include "replication/transport/greeting.h"
#include "replication/transport/peer_frame.h"

namespace holdfast {

class GreetingCatcher::Reader final : public rpc::Observer {
 public:
  Reader(GreetingCatcher* catcher, rpc::Call* call) : catcher_(catcher), call_(call) {}
  void OnRead(const rpc::Received* message) override {
    peer::v1::PeerFrame frame;
    if (message != nullptr && ParseGreeting(message->bytes, &frame).ok() && frame.has_hello()) {
      catcher_->Catch(frame.hello());
    }
    call_->Finish(ToStatus({peer::v1::REFUSAL_REASON_STOPPING,
                            "the node is starting and does not belong to a cluster"}));
  }
  void OnDone() override { delete this; }

 private:
  GreetingCatcher* const catcher_;
  rpc::Call* const call_;
};

GreetingCatcher::GreetingCatcher(std::set<NodeId> ignored)
    : Service("holdfast.peer.v1.Peer", rpc::Audience::kNodes), ignored_(std::move(ignored)) {
  for (const char* const method : {"Control", "Append", "Forward", "Snapshot"}) {
    ServeStream(method, [this](rpc::Call* call) {
      call->Observe(new Reader(this, call));
      call->StartRead();
    });
  }
}

std::optional<peer::v1::Hello> GreetingCatcher::caught() const {
  absl::MutexLock lock(&mutex_);
  return caught_;
}

void GreetingCatcher::Catch(const peer::v1::Hello& hello) {
  if (ignored_.contains(NodeId(hello.identity().node_id()))) return;
  absl::MutexLock lock(&mutex_);
  if (!caught_.has_value()) caught_ = hello;
}

}  // namespace holdfast
