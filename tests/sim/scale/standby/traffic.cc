#include "tests/sim/scale/standby/traffic.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"
#include "tests/sim/scale/standby/standby_plan.h"

namespace holdfast::sim::scale {
namespace {

constexpr int64_t kShortestRoundTrip = 20 * kMillisecond;

}  // namespace

Traffic::Traffic(Cluster* cluster, const StandbyFaults* faults)
    : cluster_(cluster),
      world_(cluster->world()),
      faults_(faults),
      calls_(cluster),
      random_(cluster->shape().seed ^ 0x74af) {
  cluster->hooks().on_exit = [this, of_clients = cluster->hooks().on_exit](NodeId node) {
    of_clients(node);
    calls_.OnExit(node);
  };
}

// --- Calls.

void Traffic::Send(const Request& request) {
  const Node* node = cluster_->nodes()[random_.Below(cluster_->nodes().size())].get();
  if (!random_.Chance(1, 4) || !faults_->IsWell(node->id(), world_.now())) {
    node = cluster_->AnyRunning(random_);
  }
  if (node == nullptr) return world_.After(kSecond, [this, request] { Send(request); });
  const NodeId id = node->id();
  const uint64_t call = calls_.Begin({id, request.what, 0, [this, request] { Send(request); }});
  request.send(node->process()->engine(),
               [this, request, id, call, began = world_.now()](const ExecuteResult& result) {
                 if (calls_.IsOpen(call)) JudgeCall(request, id, began, result.status);
                 if (calls_.End(call, result.status)) request.then(result);
               });
}

void Traffic::JudgeCall(const Request& request, NodeId node, int64_t began,
                        const absl::Status& status) {
  if (!cluster_->IsCalm(began) || !cluster_->Serves(node)) return;
  const int64_t took = world_.now() - began;
  const auto fail = [&](const char* rule) {
    world_.Fail(rule, absl::StrCat(request.what, " in shard ", request.shard.value(), " at node ",
                                   node.value(), " took ", took / kMillisecond,
                                   " ms: ", status.ToString()));
  };
  if (cluster_->is_stretched()) {
    ++world_.stats().switch_over_calls;
    const int64_t allowed = kSecond + 10 * RoundTripOf(cluster_->shape());
    if (!status.ok() || took > allowed) fail("a switch-over fails no call");
  } else if (cluster_->judge(request.shard).led_since() < began - kSecond) {
    ++world_.stats().local_calls;
    if (took >= kShortestRoundTrip) fail("no command waits for a standby");
  }
}

RequestIdentity Traffic::NewRequest() {
  constexpr uint64_t kPastClients = uint64_t{1} << 40;
  RequestIdentity request;
  request.digest_low = kPastClients + ++requests_;
  return request;
}

std::string Traffic::QueueOf(ShardId shard, const char* stem) const {
  return QueueIn(shard, cluster_->shape().shards, stem);
}

// --- Hops.

void Traffic::Start() {
  if (is_draining_) return;
  world_.After(DrawUpTo(random_, 400 * kMillisecond), [this] { Start(); });
  const ShardId shard(static_cast<uint32_t>(random_.Below(cluster_->shape().shards)));
  ++open_hops_;
  Enqueue(shard, "source", [this, shard](const ExecuteResult&) {
    world_.After(0, [this, shard] { Reserve(shard); });
  });
}

void Traffic::Rush(const std::function<bool()>& goes_on) {
  if (!goes_on()) return;
  world_.After(6 * kMillisecond, [this, goes_on] { Rush(goes_on); });
  Enqueue(ShardId(0), "rush", [](const ExecuteResult&) {});
}

void Traffic::Enqueue(ShardId shard, const char* stem, const Done& then) {
  const auto send = [queue = QueueOf(shard, stem), id = NewRequest()](Engine& engine, Done done) {
    EnqueueEncoder command(id, queue, 0);
    command.Add(JobSpec(), {});
    engine.Enqueue(queue, std::move(command), std::move(done), kNoClient);
  };
  Send({"enqueue", shard, send, then});
}

void Traffic::Reserve(ShardId shard) {
  const auto send = [queue = QueueOf(shard, "source")](Engine& engine, Done done) {
    ReserveRequest request;
    request.queues = {queue};
    request.lease = LogDuration::Seconds(600);
    engine.Reserve(std::move(request), std::move(done));
  };
  const auto then = [this, shard](const ExecuteResult& result) {
    if (result.outcome.grants.empty()) {
      --open_hops_;
      return;
    }
    const Job& job = result.outcome.grants[0].job;
    const int64_t work = random_.Chance(1, 5) ? DrawUpTo(random_, 3 * kSecond) : 0;
    world_.After(work,
                 [this, shard, held = LeaseRef{job.id, job.token}] { Complete(shard, held); });
  };
  Send({"reserve", shard, send, then});
}

void Traffic::Complete(ShardId shard, const LeaseRef& held) {
  const uint32_t shards = cluster_->shape().shards;
  const ShardId to(static_cast<uint32_t>(shard.value() + random_.Between(1, shards - 1)) % shards);
  const auto send = [held, follow_up = EncodeAddressedJob(QueueOf(to, "sink"), JobSpec(), {}),
                     id = NewRequest()](Engine& engine, Done done) {
    const CompleteCommand command = {.held = held,
                                     .follow_ups = {DecodeAddressedJob(follow_up).value()}};
    engine.Execute({.request = id, .body = command}, std::move(done), kNoClient);
  };
  const auto then = [this, held](const ExecuteResult& result) {
    --open_hops_;
    ++follow_ups_;
    ++world_.stats().completes;
    if (result.outcome.code == OutcomeCode::kOk) return;
    world_.Fail("a lease outlasts its leader",
                absl::StrCat("the Complete of job ", held.job.value(), " has code ",
                             static_cast<int>(result.outcome.code)));
  };
  Send({"complete", shard, send, then});
}

// --- The end.

uint64_t Traffic::CountArrivals() const {
  uint64_t count = 0;
  for (uint32_t i = 0; i < cluster_->shape().shards; ++i) {
    Replica* const leader = cluster_->judge(ShardId(i)).Leader();
    if (leader == nullptr) continue;
    const QueueRecord* sink = leader->shard().machine().FindQueue(QueueOf(ShardId(i), "sink"));
    if (sink != nullptr) count += sink->total_enqueued;
  }
  return count;
}

bool Traffic::Drain() {
  is_draining_ = true;
  const auto is_drained = [this] { return open_hops_ == 0 && CountArrivals() >= follow_ups_; };
  world_.AdvanceUntil(is_drained, 25 * kSecond);
  world_.stats().arrivals += CountArrivals();
  if (open_hops_ == 0 && CountArrivals() == follow_ups_) return world_.Advance(0);
  world_.Fail("each follow-up arrives once",
              absl::StrCat(CountArrivals(), " of ", follow_ups_, " have arrived, and ", open_hops_,
                           " hops are open"));
  return false;
}

}  // namespace holdfast::sim::scale
