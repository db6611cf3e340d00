// What this node says of itself, to the other nodes and to whoever asks how the cluster is.
//
// The service holdfast.peer.v1.Report (proto/holdfast/peer/v1/peer.proto). It answers whoever asks:
// a node that was removed is no peer any more, and must learn it.
//
// Thread-safety: thread-safe. Ownership: the cluster and the membership outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_NODE_REPORT_H_
#define HOLDFAST_SERVER_CLUSTER_NODE_REPORT_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "queue/model/feature_level.h"
#include "rpc/service.h"
#include "server/cluster/cluster_node.h"
#include "server/cluster/members/membership.h"
#include "server/net/event_loop.h"

namespace holdfast {

class NodeReporter final : public rpc::Service {
 public:
  struct Options {
    std::string cluster_id;
    NodeId node;
    DiskId disk;
    std::string version;
    std::string time_zone_release;
    std::string data_path;  // whose filesystem is told
    // With less free space there, the node counts as full.
    std::function<uint64_t()> disk_reserve_bytes;
    // Makes the data directory refuse builds that do not support the level. Blocks.
    std::function<absl::Status(FeatureLevel)> prepare;
    // Sentences for the operator, such as one about an expiring certificate. May be empty.
    std::function<std::vector<std::string>()> warnings = nullptr;
    std::function<uint64_t()> slow_sync_ms = nullptr;  // may be empty
    std::function<bool()> log_hangs = nullptr;         // may be empty
    std::string zone = {};
    std::function<std::string()> damage = nullptr;                 // for NodeStatus. May be empty
    std::function<void(v1::NodeStatus*)> fill_findings = nullptr;  // may be empty
    std::function<peer::v1::NodeSecurity()> security = nullptr;    // may be empty
    std::function<void(peer::v1::NodeReport*)> fill_file_tokens = nullptr;  // may be empty
    // As StartCheck::AfterCheck. May be empty.
    std::function<void(Task)> after_file_check = nullptr;
  };
  NodeReporter(Options options, ClusterNode* cluster, const Membership* membership);

  // `done` is called once, on an engine thread, with a report without members. Never blocks.
  using Done = absl::AnyInvocable<void(peer::v1::NodeReport) &&>;
  void Tell(Done done);
  // The same after a check of the files that the next start needs, which may take most of a second.
  void CheckFilesAndTell(Done done);
  // Runs a slow task on the reporter's thread, where it holds up no shard.
  void Post(Task task) { loop_.Post(std::move(task)); }
  Executor* executor() { return &loop_; }
  // Waits for the callbacks in Options to return. Later requests are dropped.
  void Stop() { loop_.Stop(); }

  // Fills in what clients of this node's beanstalkd port do. Thread-safe, and never blocks.
  using FillClientsFn = std::function<void(peer::v1::BeanstalkClients*)>;
  // That port is served from now on. Before, nothing is said of it.
  void ServeClients(FillClientsFn fill) ABSL_LOCKS_EXCLUDED(mutex_);

  void GetReport(rpc::Call* call, const peer::v1::GetReportRequest* request,
                 peer::v1::NodeReport* response);
  // The same by a detour. The request is a kind and a GetReportRequest, and the reply a NodeReport.
  static std::string EncodeDetourRequest(const peer::v1::GetReportRequest& request);
  void GetReportByDetour(const std::string& request, ForwardServer::Reply reply);

 private:
  // These may wait for the disk, so they run on loop_.
  void Collect(Done done);
  void CheckFilesAndCollect(Done done);
  void Answer(const peer::v1::GetReportRequest& request, Done done);

  const Options options_;
  ClusterNode* const cluster_;
  const Membership* const membership_;
  const int64_t started_micros_;  // monotonic
  absl::Mutex mutex_;
  FillClientsFn fill_clients_ ABSL_GUARDED_BY(mutex_);
  EventLoop loop_{"report"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_NODE_REPORT_H_
