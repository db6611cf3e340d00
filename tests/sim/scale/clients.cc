#include "tests/sim/scale/clients.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "queue/model/command.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/routing/stall_watch.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {
namespace {

constexpr int64_t kPromptly = 1'200 * kMillisecond;
constexpr int64_t kReserveWait = 8 * kSecond;
constexpr int64_t kJobWait = 5 * kSecond;
constexpr int64_t kShortLease = 2 * kSecond;
// A new leader's log time may be late by as long as a message travels.
constexpr int64_t kLeaseTruth = 700 * kMillisecond;
constexpr int64_t kHeldFor = kLostAfter + 1'500 * kMillisecond;

// Spaces pad it, so that some states take several chunks.
std::string BodyOfKey(size_t key) { return absl::StrCat(key, std::string(key % 4 * 700, ' ')); }

OutcomeCode CodeOfFirst(const Outcome& outcome) {
  return outcome.items.empty() ? outcome.code : outcome.items[0].code;
}

JobJudge::Presence PresenceIn(const JobResult& result) {
  const bool is_present = !result.jobs.empty() && result.jobs[0].job.ending == Ending::kNone;
  return is_present ? JobJudge::Presence::kPresent : JobJudge::Presence::kGone;
}

}  // namespace

std::string QueueIn(ShardId shard, uint32_t shards, const std::string& stem) {
  for (int i = 0;; ++i) {
    std::string name = absl::StrCat(stem, "-", i);
    if (ShardOfQueue(name, shards) == shard) return name;
  }
}

Clients::Clients(Cluster* cluster)
    : cluster_(cluster), world_(cluster->world()), calls_(cluster), jobs_(cluster) {
  cluster->hooks().on_exit = [this](NodeId node) { calls_.OnExit(node); };
  WatchWorkers();
}

void Clients::BeginEpisode(uint64_t seed, const Script& script) {
  Episode* const episode = &episodes_.emplace_back(
      Episode{.random = Prng(seed), .habit = script.habit, .idle_queue = script.idle_queue});
  Prng& random = episode->random;
  const Shape& shape = cluster_->shape();
  const bool is_plain = script.habit.has_value();
  for (uint64_t i = is_plain || random.Chance(3, 5) ? 1 : random.Between(2, 3); i > 0; --i) {
    ShardId shard;
    do {
      shard = script.shard.value_or(ShardId(static_cast<uint32_t>(random.Below(shape.shards))));
    } while (cluster_->IsGivenUp(shard));
    episode->queues.push_back(
        QueueIn(shard, shape.shards, absl::StrCat("e", episodes_.size(), "q", i)));
    world_.Trace("  queue ", episode->queues.back(), " is in shard ", shard.value());
  }
  for (uint64_t i = is_plain ? 1 : random.Between(1, 2); i > 0; --i) {
    const size_t key = jobs_.Add(episode->queues[random.Below(episode->queues.size())]);
    episode->keys.push_back(key);
    // An early job races with the worker's watch.
    const bool is_early = is_plain || random.Chance(1, 2);
    world_.After(DrawUpTo(random, is_early ? 3 * shape.delay_max + shape.write_max : 4 * kSecond),
                 [this, episode, key] { Enqueue(episode, key, NewRequest()); });
  }
  for (uint64_t i = is_plain || random.Chance(3, 4) ? 1 : 2; i > 0; --i) {
    Reserve(&workers_.emplace_back(Worker{.episode = episode, .node = script.worker}));
  }
}

bool Clients::IsOver(const Episode& episode) const {
  return std::ranges::all_of(episode.keys,
                             [this](size_t key) { return jobs_.story(key).is_over(); });
}

bool Clients::IsIdle() const {
  return calls_.Oldest() == nullptr && std::ranges::all_of(workers_, &Worker::has_left);
}

void Clients::FailAsStuck() {
  const Calls::Call* const call = calls_.Oldest();
  if (call != nullptr && world_.now() > call->began + call->wait + 12 * kSecond) {
    return world_.Fail("every call is answered",
                       absl::StrCat(call->what, " at node ", call->node.value(), " began at ",
                                    call->began / kMillisecond, " ms"));
  }
  for (size_t key = 0; key < jobs_.size(); ++key) {
    const JobJudge::Story& story = jobs_.story(key);
    if (story.is_over()) continue;
    world_.Fail(
        story.acknowledged_at == INT64_MAX ? "progress" : "no acknowledged job is lost",
        absl::StrCat("job ", story.id.value(), " of queue ", story.queue, " is never done"));
  }
  world_.Fail("every call is answered", "the clients do not finish");
}

void Clients::AtAnyNode(Episode* episode, const std::function<void(Process&)>& call) {
  const Node* const node = cluster_->AnyRunning(episode->random);
  if (node != nullptr) return call(*node->process());
  world_.After(kSecond, [this, episode, call] { AtAnyNode(episode, call); });
}

RequestIdentity Clients::NewRequest() {
  RequestIdentity request;
  request.digest_low = ++requests_;
  return request;
}

// --- Producers and readers.

void Clients::Enqueue(Episode* episode, size_t key, const RequestIdentity& request) {
  AtAnyNode(episode, [=, this](Process& at) {
    const std::string queue = jobs_.story(key).queue;
    const std::string body = BodyOfKey(key);
    EnqueueEncoder command(request, queue, 0);
    command.Add(JobSpec(), {.attributes = {}, .dedup_key = {}, .body = body});
    const uint64_t call = calls_.Begin(
        {at.id(), "enqueue", 0, [this, episode, key, request] { Enqueue(episode, key, request); }});
    const auto done = [this, episode, key, call](const ExecuteResult& result) {
      if (!calls_.End(call, result.status)) return;
      CHECK(CodeOfFirst(result.outcome) == OutcomeCode::kOk);
      jobs_.OnAcknowledged(key, result.outcome.items[0].job);
      if (episode->random.Chance(1, 2)) world_.After(1, [=, this] { LookUp(episode, key); });
      if (episode->random.Chance(1, 2)) world_.After(1, [=, this] { Await(episode, key); });
    };
    at.engine().Enqueue(queue, std::move(command), done, kNoClient);
  });
}

void Clients::LookUp(Episode* episode, size_t key) {
  AtAnyNode(episode, [=, this](Process& at) {
    const JobQuery query = {.job = jobs_.story(key).id, .stale = episode->random.Chance(1, 4)};
    const uint64_t call = calls_.Begin({at.id(), query.stale ? "stale query" : "query"});
    at.engine().Ask(query, [this, key, query, call, began = world_.now()](const JobResult& result) {
      if (!calls_.End(call, result.status) || query.stale) return;
      jobs_.OnLookedUp(key, began, PresenceIn(result));
    });
  });
}

void Clients::Await(Episode* episode, size_t key) {
  AtAnyNode(episode, [=, this](Process& at) {
    const NodeId node = at.id();
    const uint64_t call = calls_.Begin({node, "wait for a job", kJobWait});
    const auto done = [this, key, node, call, began = world_.now()](const JobResult& result) {
      if (!calls_.End(call, result.status)) return;
      ++world_.stats().answered_waits;
      jobs_.OnLookedUp(key, began, PresenceIn(result));
      const bool is_late = world_.now() - kPromptly > std::max(began, jobs_.story(key).done_at);
      const bool is_early = PresenceIn(result) == JobJudge::Presence::kPresent &&
                            world_.now() < began + kJobWait - 50 * kMillisecond;
      if (!cluster_->IsCalmAt(node, began) || (!is_late && !is_early)) return;
      world_.Fail("waiters hear of their job",
                  absl::StrCat("call ", call, " is answered too ", is_late ? "late" : "early"));
    };
    at.engine().WaitForJob({.job = jobs_.story(key).id, .wait = absl::Microseconds(kJobWait)},
                           done);
  });
}

// --- Workers.

Engine* Clients::EngineOf(const Worker& worker) const {
  if (worker.node == NodeId() || !cluster_->Serves(worker.node)) return nullptr;
  Process* const process = cluster_->node(worker.node).process();
  const bool is_same = process->incarnation() == worker.incarnation;
  return is_same ? &process->engine() : nullptr;
}

void Clients::Reserve(Worker* worker) {
  worker->asked_at = -1;
  if (worker->has_left) return;
  Episode& episode = *worker->episode;
  if (EngineOf(*worker) == nullptr) {
    const bool is_placed = worker->node != NodeId() && cluster_->Serves(worker->node);
    const Node* const node =
        is_placed ? &cluster_->node(worker->node) : cluster_->AnyRunning(episode.random);
    if (node == nullptr) return world_.After(kSecond, [this, worker] { Reserve(worker); });
    worker->node = node->id();
    worker->incarnation = node->process()->incarnation();
    worker->holder = EngineOf(*worker)->OpenHolder(
        LeasesAtClose::kRelease,
        [worker](const EndedLease& lease) { worker->ended.emplace(lease.job, lease.token); });
  }
  constexpr Habit kHabits[] = {Habit::kDelete,   Habit::kDelete, Habit::kDelete, Habit::kFollowUp,
                               Habit::kFollowUp, Habit::kExpire, Habit::kCancel, Habit::kHold};
  const Habit habit = episode.habit.value_or(kHabits[episode.random.Below(std::size(kHabits))]);
  ReserveRequest request;
  request.queues = episode.queues;
  const bool names_stopped_shard = !episode.idle_queue.empty();
  if (names_stopped_shard) {
    request.queues.push_back(episode.idle_queue);
    request.max = static_cast<uint32_t>(episode.random.Between(1, 30));
  }
  request.wait = absl::Microseconds(kReserveWait);
  request.holder = worker->holder;
  request.lease = LogDuration::Micros(kShortLease + (habit == Habit::kHold ? kHeldFor : 0));
  worker->asked_at = world_.now();
  worker->beside_since = -1;
  const uint64_t call = calls_.Begin({worker->node, "reserve", kReserveWait,
                                      [this, worker] { Reserve(worker); }, names_stopped_shard});
  worker->reserve = EngineOf(*worker)->Reserve(
      std::move(request), [this, worker, habit, call](const ExecuteResult& result) {
        JudgeLeases(result);
        // The worker may have left this node, and wait at another one.
        if (!calls_.IsOpen(call)) return;
        if (calls_.End(call, result.status)) OnReserved(worker, habit, result);
        worker->asked_at = -1;
      });
}

void Clients::JudgeLeases(const ExecuteResult& result) {
  for (size_t i = 0; i < result.outcome.grants.size(); ++i) {
    const Grant& grant = result.outcome.grants[i];
    Replica* const leader =
        cluster_->judge(ShardOfQueue(grant.queue, cluster_->shape().shards)).Leader();
    if (leader == nullptr) continue;
    const int64_t unseen = (leader->shard().queries()->TimeNow() - result.TimeOf(i)).micros();
    if (unseen < kLeaseTruth && grant.job.due > result.TimeOf(i)) continue;
    world_.Fail("a lease is true when it is sent",
                absl::StrCat("job ", grant.job.id.value(), " seems to have ",
                             (grant.job.due - result.TimeOf(i)).micros() / kMillisecond,
                             " ms left, which is ", unseen / kMillisecond, " ms too many"));
  }
}

void Clients::OnReserved(Worker* worker, Habit habit, const ExecuteResult& result) {
  if (worker->has_left) return;
  if (result.outcome.code == OutcomeCode::kHolderGone &&
      cluster_->IsCalmAt(worker->node, worker->asked_at)) {
    world_.Fail("a lost node can reserve again",
                absl::StrCat("node ", worker->node.value(), " is told that its holder is gone"));
  }
  const bool is_empty = result.outcome.grants.empty();
  world_.After(is_empty ? 300 * kMillisecond : 1, [this, worker] { Reserve(worker); });
  for (size_t i = 0; i < result.outcome.grants.size(); ++i) {
    const Grant& grant = result.outcome.grants[i];
    if (grant.queue != worker->episode->idle_queue)
      OnGranted(worker, habit, grant, result.payloads[i]);
  }
}

void Clients::OnGranted(Worker* worker, Habit habit, const Grant& grant,
                        const PayloadRef& payload) {
  HeldLease lease = {.job = grant.job, .node = worker->node, .asked_at = worker->asked_at};
  const std::string body(DecodePayload(payload.bytes).value().body);
  if (!absl::SimpleAtoi(body, &lease.key) || lease.key >= jobs_.size() ||
      body != BodyOfKey(lease.key)) {
    return world_.Fail("each job exists once",
                       absl::StrCat("nobody made job ", lease.job.id.value()));
  }
  world_.Trace("  node ", lease.node.value(), " leases job ", lease.job.id.value(), " of queue ",
               grant.queue, " with habit ", static_cast<int>(habit));
  const bool is_first = jobs_.story(lease.key).leases.empty();
  jobs_.OnLeased(lease);
  Work(worker, is_first ? habit : Habit::kDelete, lease);
}

void Clients::Work(Worker* worker, Habit habit, const HeldLease& lease) {
  Episode* const episode = worker->episode;
  if (habit == Habit::kExpire) return ExpectNotice(worker, lease, kShortLease);
  std::optional<size_t> follow_up;
  if (habit == Habit::kFollowUp && episode->keys.size() < 5) {
    follow_up = jobs_.Add(episode->queues[episode->random.Below(episode->queues.size())]);
    episode->keys.push_back(*follow_up);
  }
  const int64_t span = habit == Habit::kHold ? kHeldFor : DrawUpTo(episode->random, kSecond / 2);
  world_.After(span, [=, this] {
    if (habit == Habit::kCancel) return Cancel(worker, lease, NewRequest());
    Settle(episode, lease, follow_up, NewRequest());
  });
}

void Clients::Settle(Episode* episode, const HeldLease& lease, std::optional<size_t> follow_up,
                     const RequestIdentity& request) {
  AtAnyNode(episode, [=, this](Process& at) {
    const LeaseRef held = {lease.job.id, lease.job.token};
    Command command = {.request = request, .body = DeleteCommand{{held}}};
    std::string bytes;
    if (follow_up.has_value()) {
      const std::string body = BodyOfKey(*follow_up);
      bytes = EncodeAddressedJob(jobs_.story(*follow_up).queue, JobSpec(),
                                 {.attributes = {}, .dedup_key = {}, .body = body});
      command.body =
          CompleteCommand{.held = held, .follow_ups = {DecodeAddressedJob(bytes).value()}};
    }
    jobs_.OnDeleteBegins(lease.key);
    const uint64_t call = calls_.Begin(
        {at.id(), "delete", 0, [=, this] { Settle(episode, lease, follow_up, request); }});
    const auto done = [=, this](const ExecuteResult& result) {
      if (!calls_.End(call, result.status)) return;
      const OutcomeCode code = CodeOfFirst(result.outcome);
      // A reply from the leader of an unplaced shard has the time of this node's replica, which
      // may be far behind.
      const ShardId shard = ShardOfQueue(jobs_.story(lease.key).queue, cluster_->shape().shards);
      Replica* const leader = cluster_->judge(shard).Leader();
      const LogTime now = leader == nullptr ? result.now : leader->shard().queries()->TimeNow();
      jobs_.OnSettled(lease, code, std::max(now, result.now));
      if (episode->random.Chance(1, 3)) world_.After(1, [=, this] { LookUp(episode, lease.key); });
      if (!follow_up.has_value()) return;
      ++world_.stats().completes;
      code == OutcomeCode::kOk ? jobs_.OnAcknowledged(*follow_up, JobId())
                               : jobs_.OnRefused(*follow_up);
    };
    at.engine().Execute(command, done, kNoClient);
  });
}

void Clients::Cancel(Worker* worker, const HeldLease& lease, const RequestIdentity& request) {
  AtAnyNode(worker->episode, [=, this](Process& at) {
    jobs_.OnCancelBegins(lease.key);
    const uint64_t call =
        calls_.Begin({at.id(), "cancel", 0, [=, this] { Cancel(worker, lease, request); }});
    const auto done = [=, this](const ExecuteResult& result) {
      if (!calls_.End(call, result.status) || CodeOfFirst(result.outcome) != OutcomeCode::kOk)
        return;
      jobs_.OnDone(lease.key);
      ExpectNotice(worker, lease, 0);
    };
    at.engine().Execute(
        {.request = request, .body = DeleteJobCommand{{lease.job.id}, ReservedJobs::kCancel}}, done,
        kNoClient);
  });
}

// The lease ends within `span`.
void Clients::ExpectNotice(Worker* worker, const HeldLease& lease, int64_t span) {
  ++worker->notices_due;
  world_.After(span + kPromptly, [this, worker, lease] {
    --worker->notices_due;
    const bool has_heard = worker->ended.contains({lease.job.id, lease.job.token});
    world_.stats().lease_notices += has_heard ? 1 : 0;
    const ShardId shard = ShardOfQueue(jobs_.story(lease.key).queue, cluster_->shape().shards);
    const ShardJudge& judge = cluster_->judge(shard);
    if (has_heard || !cluster_->IsCalmAt(lease.node, lease.asked_at) || judge.Leader() == nullptr ||
        judge.led_since() >= lease.asked_at) {
      return;
    }
    world_.Fail("holders hear of ended leases",
                absl::StrCat("node ", lease.node.value(), " has not heard of job ",
                             lease.job.id.value(), " in shard ", shard.value()));
  });
}

bool Clients::HasReadyJob(const Episode& episode) const {
  return std::ranges::any_of(episode.queues, [this](const std::string& queue) {
    Replica* const leader = cluster_->judge(ShardOfQueue(queue, cluster_->shape().shards)).Leader();
    const QueueRecord* const record =
        leader == nullptr ? nullptr : leader->shard().machine().FindQueue(queue);
    return record != nullptr && record->counts[static_cast<size_t>(JobState::kReady)] > 0;
  });
}

void Clients::WatchWorkers() {
  world_.After(100 * kMillisecond, [this] { WatchWorkers(); });
  for (Worker& worker : workers_) {
    if (worker.has_left) continue;
    Engine* const engine = EngineOf(worker);
    if (worker.notices_due == 0 && IsOver(*worker.episode)) {
      worker.has_left = true;
      if (engine == nullptr) continue;
      engine->CancelReserve(worker.reserve);
      engine->CloseHolder(worker.holder, LeasesAtClose::kRelease);
      continue;
    }
    const bool is_beside = worker.asked_at >= 0 && engine != nullptr &&
                           cluster_->IsCalmAt(worker.node, world_.now()) &&
                           HasReadyJob(*worker.episode);
    if (!is_beside || worker.beside_since < 0) worker.beside_since = is_beside ? world_.now() : -1;
    // A shard without a healthy majority may respond just in time, both before and after the offer.
    const int64_t allowed =
        kPromptly + (worker.episode->idle_queue.empty() ? 0 : StallWatch::kPatienceMicros);
    if (!is_beside || world_.now() <= worker.beside_since + allowed) continue;
    world_.Fail("no worker waits beside a job",
                absl::StrCat("at node ", worker.node.value(), " for ", worker.episode->queues[0],
                             ", since ", worker.asked_at / kMillisecond, " ms"));
  }
}

}  // namespace holdfast::sim::scale
