#include "server/cluster/peers/missing_disk.h"

#include <memory>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "replication/transport/greeting.h"
#include "replication/transport/peer_frame.h"
#include "rpc/service.h"
#include "server/cluster/peers/early_server.h"

namespace holdfast {
namespace {

using peer::v1::PeerFrame;

constexpr absl::Duration kLookEvery = absl::Milliseconds(20);

// Keeps the first greeting that comes on a stream between nodes, and refuses the stream.
class GreetingCatcher final : public rpc::Service {
 public:
  GreetingCatcher() : Service("holdfast.peer.v1.Peer", rpc::Audience::kNodes) {
    for (const char* const method : {"Control", "Append", "Forward", "Snapshot"}) {
      ServeStream(method, [this](rpc::Call* call) {
        call->Observe(new Reader(this, call));
        call->StartRead();
      });
    }
  }

  std::optional<peer::v1::Hello> caught() const {
    absl::MutexLock lock(&mutex_);
    return caught_;
  }

 private:
  class Reader final : public rpc::Observer {
   public:
    Reader(GreetingCatcher* catcher, rpc::Call* call) : catcher_(catcher), call_(call) {}
    void OnRead(const rpc::Received* message) override {
      PeerFrame frame;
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

  void Catch(const peer::v1::Hello& hello) {
    absl::MutexLock lock(&mutex_);
    if (!caught_.has_value()) caught_ = hello;
  }

  mutable absl::Mutex mutex_;
  std::optional<peer::v1::Hello> caught_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::Status ExpectedElsewhere(const peer::v1::Hello& hello, const std::string& data_dir) {
  const peer::v1::Identity& member = hello.identity();
  return absl::FailedPreconditionError(absl::StrCat(
      "this is the address of node ", hello.to_node_id(), " of cluster ", member.cluster_id(),
      ", according to node ", member.node_id(), " at ", member.address(), ", but ", data_dir,
      " does not hold that node's data. Mount its disk, or correct --data-dir, and start the node "
      "again. If the disk is lost, run holdfast cluster replace ",
      hello.to_node_id(), " and start the node on an empty directory with --join ",
      member.address(), ". To start a new cluster instead, give the node another address"));
}

absl::Status ListenForMembers(const MissingDiskOptions& options) {
  GreetingCatcher catcher;
  ASSIGN_OR_RETURN(
      const std::unique_ptr<EarlyServer> server,
      EarlyServer::Start(options.listen, &catcher,
                         "this node is starting, and checks first whether a cluster expects it",
                         options.tls));
  const MonotonicTime end = MonotonicTime::Now() + options.listen_for;
  while (MonotonicTime::Now() < end) {
    if (options.pause(kLookEvery)) return absl::CancelledError("asked to stop while starting");
    if (const std::optional<peer::v1::Hello> hello = catcher.caught(); hello.has_value()) {
      return ExpectedElsewhere(*hello, options.data_dir);
    }
  }
  return absl::OkStatus();
}

}  // namespace holdfast
