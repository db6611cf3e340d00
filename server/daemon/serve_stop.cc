#include "server/daemon/serve_stop.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <string>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/daemon/serve_damage.h"
#include "server/daemon/serve_http.h"
#include "server/daemon/serve_push.h"
#include "server/daemon/stop_limit.h"
#include "server/services/support/support.h"

namespace holdfast {
namespace {

// From the end of the pushes to the end of the process, the last flush included.
constexpr absl::Duration kStopWithin = absl::Seconds(4);
// From the signal, if something hangs.
constexpr absl::Duration kStopAtMost = absl::Seconds(10);
// Of kStopWithin, for clients to leave and for the last answers.
constexpr absl::Duration kLastAnswersWithin = absl::Seconds(2);
// Of kLastAnswersWithin, for others to take over what this node leads.
constexpr absl::Duration kHandOverWithin = absl::Milliseconds(1500);
// Of kStopWithin, until the return of undelivered jobs is committed.
constexpr absl::Duration kReturnsWithin = absl::Milliseconds(3500);
// For telling clients that a failed node does not know their outcomes.
constexpr absl::Duration kFailWithin = absl::Milliseconds(500);
constexpr absl::Duration kFailAtMost = absl::Seconds(3);
// For answers that the engine has given to reach clients of HTTP and of the beanstalkd protocol.
constexpr absl::Duration kLastRepliesWithin = absl::Milliseconds(200);
// What clients are told that they have when their node leaves the cluster: about as long as the
// others take to forget it.
constexpr absl::Duration kRemovedWithin = absl::Seconds(3);

// What this node leads goes to others, and what clients have in hand is settled.
void HandOver(ClusterNode* cluster, StopLimit* limit) {
  limit->WaitFor("other nodes to lead its shards");
  if (!cluster->LeaveLeadership(MonotonicTime::Now() + kHandOverWithin)) {
    spdlog::warn("some shards are left without a leader");
  }
}

// Ends every call and connection that can hold jobs, and waits until the log has what they gave
// back. That needs the other nodes, so it comes before their streams end.
void FinishHandOuts(ServedPorts* ports, MonotonicTime answered_by, MonotonicTime returned_by,
                    StopLimit* limit) {
  limit->WaitFor("its last answers");
  if (ports->beanstalk != nullptr) ports->beanstalk->Dismiss();
  ports->grpc->Close(answered_by);
  ports->grpc->AwaitStreams(answered_by);
  limit->WaitFor("connections of the beanstalkd protocol");
  if (ports->beanstalk != nullptr) {
    ports->beanstalk->Stop(std::max(answered_by, MonotonicTime::Now() + kLastRepliesWithin));
  }
  limit->WaitFor("undelivered jobs to go back");
  for (HttpServer* const port : {ports->http.get(), ports->sqs.get()}) {
    if (port == nullptr) continue;
    port->FinishHandOuts(std::max(answered_by, MonotonicTime::Now() + kLastRepliesWithin));
  }
  ports->grpc->AbortStreams(returned_by);
  ports->member.engine->AwaitAnswers(returned_by);
}

}  // namespace

void SendClientsAway(ServedPorts* ports) {
  spdlog::info("this node is being removed from the cluster, and sends its clients to the others");
  ports->grpc->Drain(MonotonicTime::Now() + kRemovedWithin);
  if (ports->beanstalk != nullptr) ports->beanstalk->Dismiss();
}

void StopInOrder(std::unique_ptr<ServedNode> node) {
  StopLimit limit(kStopAtMost);
  // The node serves as usual meanwhile, since a receiver may call it before it answers.
  limit.WaitFor("the answers to its pushes");
  StopPushers(&node->services);
  const MonotonicTime deadline = MonotonicTime::Now() + kStopWithin;
  const MonotonicTime answered_by = MonotonicTime::Now() + kLastAnswersWithin;
  const MonotonicTime returned_by = MonotonicTime::Now() + kReturnsWithin;
  const bool has_others = node->member.has_others();
  // First, so that workers are at other nodes before anything here changes for them.
  node->ports.grpc->Drain(answered_by);
  node->member.raise->Stop();
  node->services.schedules->Stop();
  for (const auto& outbox : node->services.outboxes) outbox->Stop();
  if (has_others) HandOver(node->member.cluster.get(), &limit);
  node->member.engine->Drain();
  FinishHandOuts(&node->ports, answered_by, returned_by, &limit);
  limit.WaitFor("requests to other nodes");
  node->services.support->Stop();
  node->services.manager->Stop();
  node->member.monitor->Stop();
  node->member.clients->Stop();
  limit.WaitFor("streams to and from other nodes");
  node->member.cluster->Stop();
  if (has_others) node->member.engine->Abandon();
  limit.WaitFor("calls and streams of clients");
  StopHttp(&node->ports, std::max(answered_by, MonotonicTime::Now() + kLastRepliesWithin));
  node->services.collector->Stop();
  node->ports.grpc->Stop(std::max(answered_by, MonotonicTime::Now()));
  node->member.reporter->Stop();
  limit.WaitFor("its threads and the last flush");
  node->data.probe->Stop();
  node->process.auth->Stop();
  node->member.engine->Stop(MonotonicTime::Now() < deadline ? Flusher::LastFlush::kDo
                                                            : Flusher::LastFlush::kSkip);
  limit.WaitFor("the check of its settings and files");
  node->member.start_check_thread.Stop();
  limit.WaitFor("its stores to close");
  node.reset();
}

void EndFailed(ServedNode* node, const absl::Status& failure, int exit_code) {
  const std::string why = failure.ToString(absl::StatusToStringMode::kWithNoExtraData);
  StopLimit limit(kFailAtMost, why);
  limit.WaitFor("connections of the beanstalkd protocol");
  if (node->ports.beanstalk != nullptr)
    node->ports.beanstalk->Stop(MonotonicTime::Now() + kLastRepliesWithin);
  node->ports.grpc->Drain(MonotonicTime::Now() + kFailWithin);
  limit.WaitFor("streams to and from other nodes");
  // Others take over at once from a node that hangs up.
  node->member.cluster->Stop();
  // Without this, calls would wait for a disk or for nodes that never answer.
  node->member.engine->Abandon();
  limit.WaitFor("the disk, to record the damage");
  RememberDamage(node->data.dir->path(), failure);
  limit.WaitFor("calls and streams of clients");
  StopHttp(&node->ports, MonotonicTime::Now() + kLastRepliesWithin);
  node->ports.grpc->Stop(MonotonicTime::Now() + kFailWithin);
  spdlog::critical("holdfast exits: {}", why);
  // Nothing of a failed disk's state is worth an orderly end.
  _exit(exit_code);
}

}  // namespace holdfast
