// Asks the other members what the clients of their beanstalkd ports do: when somebody wants to
// know, never by itself.
//
// A node that is silent holds an answer up by Options::patience at most. Its clients count as they
// were last known for Options::known_for, then no more.
//
// Bounds: one round at a time, of one request to each other member that is connected. What is at
// most Options::fresh_for old is answered without a round.
// Thread-safety: thread-safe; Stop once. Ownership: the membership and `names` outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_CLIENT_COUNTS_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_CLIENT_COUNTS_H_

#include <grpcpp/client_context.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/node_channel.h"
#include "server/engine/client_totals.h"

namespace holdfast {

// Of one node's tubes, this many are told to others, with names of at most so many bytes in all.
inline constexpr size_t kTubesToldMax = 20'000;
inline constexpr size_t kTubeNamesToldBytesMax = 2 << 20;

// This node's clients, as it tells the others.
void FillClients(const beanstalk::ClientTotals& clients, peer::v1::BeanstalkClients* out);

class ClientCounts final : public beanstalk::OtherNodes {
 public:
  struct Options {
    std::string cluster_id = {};
    NodeId self = {};
    // The nodes that are connected: others are not asked. Thread-safe.
    std::function<std::set<NodeId>()> nodes_up = {};
    absl::Duration patience = absl::Milliseconds(300);
    absl::Duration fresh_for = absl::Seconds(1);
    absl::Duration known_for = absl::Seconds(10);
  };
  ClientCounts(Options options, const Membership* membership, AddressBook* names);
  // REQUIRES: stopped.
  ~ClientCounts() override;

  void AskClients(Done done) override;
  // Nothing is asked any more: who asks is answered with nothing. Returns when the last call has
  // ended.
  void Stop();

 private:
  using Clients = std::shared_ptr<const beanstalk::ClientTotals>;
  struct Call {
    NodeId node;
    grpc::ClientContext context;
    peer::v1::GetReportRequest request;
    peer::v1::NodeReport report;
  };
  struct Line {
    NodeLine line;
    std::shared_ptr<grpc::Channel> channel;  // of the stub
    std::unique_ptr<peer::v1::Report::Stub> stub;
  };
  // What a node said last.
  struct Known {
    MonotonicTime at;
    peer::v1::BeanstalkClients clients;
  };

  void BeginRound() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Send(NodeId node, const std::string& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnAnswer(std::unique_ptr<Call> call, const grpc::Status& status) ABSL_LOCKS_EXCLUDED(mutex_);
  Clients Sum() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Options options_;
  const Membership* const membership_;
  AddressBook* const names_;

  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<NodeId, Line> lines_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, Known> known_ ABSL_GUARDED_BY(mutex_);
  std::set<Call*> calls_ ABSL_GUARDED_BY(mutex_);  // under way
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);
  size_t answering_ ABSL_GUARDED_BY(mutex_) = 0;  // what Stop waits for, beside calls_
  Clients sum_ ABSL_GUARDED_BY(mutex_);           // as of the end of the last round
  MonotonicTime summed_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_CLIENT_COUNTS_H_
