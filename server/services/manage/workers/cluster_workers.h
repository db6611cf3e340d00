// Combines the worker registries of all nodes, and serves this node's registry to the others.
//
// Between nodes, a list with the limit 0 asks for the stuck workers. Older versions return none.
//
// Bounds: 64 rounds in flight. A node has a second to answer, with 1,000 workers and 3 MiB.
// Thread-safety: thread-safe. Ownership: the parts outlive Stop.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_CLUSTER_WORKERS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_CLUSTER_WORKERS_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "rpc/service.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/node_channel.h"
#include "server/services/calls/call_thread.h"
#include "server/services/calls/inspector.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/manage/problems/problem_finder.h"
#include "server/services/metrics/metrics_collector.h"
#include "server/services/push/push_monitor.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

class ClusterWorkers final : public rpc::Service {
 public:
  struct Parts {
    std::string cluster_id;
    NodeId self;
    const WorkerRegistry* workers = nullptr;
    const Membership* membership = nullptr;
    AddressBook* names = nullptr;
    std::function<std::vector<PushSnapshot>()> pushers = nullptr;  // called on any thread
    MetricsCollector* collector = nullptr;
  };
  explicit ClusterWorkers(Parts parts);

  // Both finish the call.
  void List(rpc::Call* call, const manage::v1::ListWorkersRequest* request,
            manage::v1::ListWorkersResponse* response);
  void NameHolders(rpc::Call* call, std::vector<Inspector::HeldJob> jobs);
  // What all nodes know about a queue; see WaitSources. `done` also gets the nodes that did not
  // respond. If too many rounds are in flight, it gets no facts and this node.
  using FactsDone = std::function<void(WorkerFacts, std::vector<NodeId>)>;
  void AskAbout(const std::string& queue, JobId job, FactsDone done);
  // The same, but blocks.
  WorkerFacts AwaitFactsOf(const std::string& queue);
  // Finds those of the reserved jobs whose basic worker is out of contact, among the jobs of the
  // first 1,000 holders. If too many rounds are in flight, it finds none.
  using ContactsDone = std::function<void(std::vector<LostContact>)>;
  void FindLostContacts(std::vector<Job> jobs, ContactsDone done);
  // The same, but blocks.
  std::vector<LostContact> AwaitLostContacts(std::vector<Job> jobs);
  // The trouble at the nodes that answer. Blocks until all have answered or timed out.
  // REQUIRES: Stop has not been called.
  WorkerTrouble Trouble();
  // That at this node.
  WorkerTrouble TroubleHere() const;
  // Waits for the rounds in flight, and refuses later calls.
  void Stop();

 private:
  using Request = manage::v1::ListNodeWorkersRequest;
  using Response = manage::v1::ListNodeWorkersResponse;
  // nullopt: the node did not answer.
  using Answers = std::map<NodeId, std::optional<Response>>;
  struct Round;

  void ListNodeWorkers(rpc::Call* call, const Request* request, Response* response);
  Response AnswerLocally(const Request& request) const;
  // Counts a round in rounds_, unless there are too many.
  bool BeginRound();
  // On the thread. Calls `merge` on any thread, and then finishes the call.
  void AskNodes(rpc::Call* call, Request request, std::function<void(Answers&)> merge);
  // Calls `done` on any thread. REQUIRES: the round is counted in rounds_.
  void StartRound(Request request, std::function<void(Answers&)> done);
  void AskPeer(NodeId node, const std::string& address, const std::shared_ptr<Round>& round)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(lines_mutex_);
  void Answered(Round* round);

  const Parts parts_;
  absl::Mutex lines_mutex_;  // taken before mutex_
  std::map<NodeId, NodeLine> lines_ ABSL_GUARDED_BY(lines_mutex_);
  absl::Mutex mutex_;
  size_t rounds_ ABSL_GUARDED_BY(mutex_) = 0;
  CallThread thread_{"workers"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_CLUSTER_WORKERS_H_
