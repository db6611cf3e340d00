// The worker's streams: which one is in use, when it is left, and what follows.

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "client/duration.h"
#include "client/foreign_response.h"
#include "client/hook.h"
#include "client/worker.h"

namespace holdfast {
namespace {

constexpr absl::Duration kReconnectPause = absl::Milliseconds(200);
constexpr absl::Duration kReconnectPauseAtProxy = absl::Seconds(1);
// For a subscription, unless the cluster has been slow.
constexpr absl::Duration kAnswerWithin = absl::Seconds(5);
// Between two nodes that are left because they do not answer touches; all are slow without a
// leader.
constexpr absl::Duration kStayAtLeast = absl::Seconds(2);
constexpr absl::Duration kAskForLeaderEvery = absl::Seconds(1);
constexpr absl::Duration kLeaseReportWithin = absl::Seconds(2);
constexpr absl::Duration kEndWithin = absl::Seconds(5);

bool IsLasting(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsUnimplemented(status) ||
         absl::IsFailedPrecondition(status) || absl::IsPermissionDenied(status) ||
         absl::IsUnauthenticated(status);
}

// The leader may also be the configured endpoint in use. If its host is silent, trying that next
// would add kAnswerWithin to the pause.
void LeaveHintedLeader(const Node& leader, Client* client) {
  client->routes()->Avoid(leader);
  const Node* const current = client->nodes()->current();
  if (current->endpoint() == leader.endpoint()) client->nodes()->MoveFrom(current);
}

void LogWorkerOutage(const Node& node, const absl::Status& why, const Node& next) {
  std::string text = DescribeMove(node, why, next);
  if (!IsForeign(why) && IsClosedByPeer(why)) text += ". Check the TLS options, and any proxy";
  std::fprintf(stderr, "holdfast: %s\n", Printable(text).c_str());
}

}  // namespace

void Worker::EndStreams() {
  absl::MutexLock lock(&mutex_);
  const auto ended = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return links_.empty(); };
  // Nothing is open any more, so a server that is there ends them at once.
  if (mutex_.AwaitWithTimeout(absl::Condition(&ended), kEndWithin)) return;
  for (auto& [number, link] : links_) link.stream->Cancel();
  mutex_.Await(absl::Condition(&ended));
}

WorkStream* Worker::stream() {
  const auto link = links_.find(in_use_);
  return link == links_.end() ? nullptr : link->second.stream.get();
}

bool Worker::MayConnect(MonotonicTime now) {
  return in_use_ == 0 && failure_.ok() && now >= next_connect_;
}

void Worker::Connect(MonotonicTime now) {
  v1::Subscribe subscribe;
  for (const std::string& queue : options_.queues) subscribe.add_queues(queue);
  *subscribe.mutable_worker() = DescribeThisWorker(options_.name);
  subscribe.set_returns_lost_jobs(true);
  subscribe.set_reports_leases(true);
  // A broken connection must not hand a job that is being worked on to another worker.
  subscribe.set_on_disconnect(v1::ON_DISCONNECT_EXPIRE);
  if (options_.lease > absl::ZeroDuration()) *subscribe.mutable_lease() = ToProto(options_.lease);
  const uint64_t number = ++links_made_;
  Link& link = links_[number];
  Routes* const routes = client_->routes();
  if (routes != nullptr && options_.queues.size() == 1)
    link.leader = routes->Find(options_.queues[0]);
  link.node = link.leader != nullptr ? link.leader.get() : client_->nodes()->current();
  link.connection = link.node->Connection();
  link.opened = now;
  link.heard = now;
  link.stream = WorkStream::Open(
      *link.connection, subscribe,
      [this, number](const v1::WorkResponse& response) { OnResponse(number, response); },
      [this, number, node = link.node](const grpc::Status& status) {
        OnStreamEnded(number, FromGrpcAt(node->endpoint(), status));
      },
      has_subscribed_ ? nullptr : client_->warnings());
  in_use_ = number;
  settlements_.SendDue(MonotonicTime::InfiniteFuture(), link.stream.get());
  // Whether their leases still hold is soon known.
  for (auto* jobs : {&running_, &unstarted_}) {
    for (auto& [lease, held] : *jobs) {
      held.touch_at = now;
      held.touching = false;
      held.reports_sent = 0;
      held.log_version_sent = 0;
    }
  }
}

void Worker::LookAfterLink(MonotonicTime now) {
  const auto found = links_.find(in_use_);
  if (found == links_.end()) return;
  Link& link = found->second;
  if (link.reported_stuck != stuck_.size()) {
    link.reported_stuck = stuck_.size();
    v1::WorkerHealth health;
    health.set_abandoned_handlers(static_cast<uint32_t>(stuck_.size()));
    health.set_stuck(stuck_.size() >= options_.parallel);
    link.stream->Report(health);
  }
  if (stop_.load() && !link.stopped_pushing) {
    link.stopped_pushing = true;
    link.stream->StopPushing();
  }
  if (!link.answered && !link.given_up &&
      now - link.opened >= client_->latency_.Limit(kAnswerWithin)) {
    link.was_held =
        link.connection->channel()->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
    if (link.was_held) client_->latency_.Observe(now - link.opened);
    link.given_up = true;
    link.stream->Cancel();
  }
}

void Worker::WatchSilence() {
  // The end of a probe may need a thread that waits for the lock, so a busy watch stays.
  std::erase_if(silence_watches_, [this](const auto& each) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return !links_.contains(each.first) && each.second.is_idle();
  });
  // A stream that was left may have lost jobs too, and only its end lets the worker report them.
  for (auto& [number, link] : links_) {
    if (link.is_frozen ||
        !silence_watches_[number].IsFrozen(*link.connection, link.heard, client_->nodes())) {
      continue;
    }
    link.is_frozen = true;
    link.stream->Cancel();
    // A hint may name a configured node too.
    if (Routes* const routes = client_->routes()) routes->Avoid(*link.node);
    // The end of the stream may take as long as a write that the node does not read.
    settlements_.StreamEnded(link.stream.get());
    MoveFrom(number, &link);
  }
}

void Worker::FollowLeader(MonotonicTime now) {
  Routes* const routes = client_->routes();
  const auto found = links_.find(in_use_);
  if (routes == nullptr || found == links_.end()) return;
  Link& link = found->second;
  if (!link.has_hints || link.follows || stop_.load()) return;
  const std::string& queue = options_.queues.front();
  if (probe_ != nullptr && probe_->is_done()) {
    if (const std::optional<HintOfLeader> hint = probe_->hint()) routes->Learn(queue, *hint);
    probe_.reset();
  }
  const std::shared_ptr<Node> leader = routes->Find(queue);
  if (leader != nullptr && leader->endpoint() != link.node->endpoint()) {
    link.follows = true;
    link.stream->StopPushing();
  } else if (probe_ == nullptr && now >= next_probe_ && taken_ != taken_at_probe_) {
    probe_ = std::make_unique<HintProbe>(*link.connection, queue);
    next_probe_ = now + kAskForLeaderEvery;
    taken_at_probe_ = taken_;
  }
}

absl::Status Worker::Leave(uint64_t number, const absl::Status& status) {
  const Link& link = links_.at(number);
  settlements_.StreamEnded(link.stream.get());
  if (number != in_use_) {
    if (!(link.suspected || link.is_frozen) || status.ok() || ending_) return absl::OkStatus();
    const absl::Status why =
        link.is_frozen ? absl::UnavailableError("no response to a probe") : status;
    return absl::Status(why.code(), DescribeMove(*link.node, why, *client_->nodes()->current()));
  }
  in_use_ = 0;
  connected_since_ = MonotonicTime::InfiniteFuture();
  if (link.leader != nullptr) {
    // The configured endpoints decide whether the error counts.
    if (!ending_) LeaveHintedLeader(*link.leader, client_);
    return absl::OkStatus();
  }
  // The server ends a stream when its token expires. The next stream may have a fresh one.
  const bool token_expired = link.answered && absl::IsUnauthenticated(status);
  if (IsLasting(status) && !token_expired) failure_ = status;
  link.node->Record(status);
  const MonotonicTime now = MonotonicTime::Now();
  absl::Status why = status;
  if (link.given_up) {
    why = absl::UnavailableError(
        absl::StrCat("no answer within ", absl::ToInt64Seconds(now - link.opened), "s"));
  } else if (link.answered && IsForeign(status)) {
    // The address is right. Many proxies limit how long a stream may last.
    why = absl::Status(status.code(), "the stream was cut");
  }
  const Node* const next = client_->nodes()->MoveFrom(link.node);
  const bool first = !outage_.has_begun();
  if (outage_.Record(link.was_held ? absl::DeadlineExceededError(why.message()) : why, now)) {
    LogWorkerOutage(*link.node, why, *next);
  }
  // Each node is tried once, then there is a pause.
  const uint64_t rounds = ++failures_in_a_row_ / client_->nodes()->size();
  const absl::Duration pause = outage_.has_proxy()
                                   ? std::min(rounds * kReconnectPause, kReconnectPauseAtProxy)
                                   : kReconnectPause;
  next_connect_ = failures_in_a_row_ % client_->nodes()->size() == 0 ? now + pause : now;
  // After a lasting failure, Run returns it and nothing is tried again.
  if (!first || why.ok() || ending_ || !failure_.ok()) return absl::OkStatus();
  if (IsForeign(why)) return why;
  return absl::Status(why.code(), DescribeMove(*link.node, why, *next));
}

void Worker::ReportLeases(const Link& link, const absl::Status& status) {
  if (status.ok() || link.key.empty()) return;
  std::vector<LeaseKey> leases = settlements_.OpenLeases();
  leases.insert(leases.end(), link.rejected.begin(), link.rejected.end());
  for (const auto* jobs : {&running_, &unstarted_}) {
    for (const auto& [lease, held] : *jobs) leases.push_back(lease);
  }
  lease_reports_.Add(link.key, options_.queues, leases);
}

void Worker::SendReports() {
  const auto link = links_.find(in_use_);
  if (link == links_.end() || !link->second.answered) return;
  lease_reports_.SendDue(*link->second.connection, client_->latency_.Limit(kLeaseReportWithin));
}

void Worker::FlushReports() {
  LeaseReports reports;
  {
    const absl::MutexLock lock(&mutex_);
    std::swap(reports, lease_reports_);
  }
  if (!reports.empty()) reports.Flush(*client_->nodes()->current()->Connection());
}

void Worker::OnStreamEnded(uint64_t number, const absl::Status& status) {
  absl::Status news;
  {
    absl::MutexLock lock(&mutex_);
    ReportLeases(links_.at(number), status);
    news = Leave(number, status);
    changed_.SignalAll();
  }
  if (!news.ok()) CallHook(options_.on_unreachable, news);
  absl::MutexLock lock(&mutex_);
  links_.erase(number);
}

void Worker::MoveFrom(uint64_t number, Link* link) {
  Nodes* const nodes = client_->nodes();
  if (number != in_use_) return;
  if (!link->follows) {
    if (link->leader == nullptr && nodes->size() == 1) return;
    if (link->leader != nullptr) LeaveHintedLeader(*link->leader, client_);
    nodes->MoveFrom(link->node);
  }
  in_use_ = 0;
  next_connect_ = MonotonicTime();
  link->stream->Close();
}

void Worker::SuspectLink(MonotonicTime now, absl::Duration waited) {
  const auto link = links_.find(in_use_);
  if (link == links_.end() || now - link->second.opened < kStayAtLeast) return;
  if (client_->nodes()->size() == 1 && link->second.leader == nullptr) return;
  client_->latency_.Observe(waited);
  // The connection may be found dead only after the leases have ended.
  link->second.suspected = true;
  settlements_.StreamEnded(link->second.stream.get());
  MoveFrom(link->first, &link->second);
}

}  // namespace holdfast
