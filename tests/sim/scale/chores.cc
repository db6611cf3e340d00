#include "tests/sim/scale/chores.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/schedule/schedule_spec.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {
namespace {

constexpr int64_t kKnockAnsweredWithin = 25 * kSecond;

void IgnoreResult(const ExecuteResult&) {}

}  // namespace

std::string Chores::Name(ShardId shard, const char* stem) const {
  return QueueIn(shard, cluster_->shape().shards, stem);
}

std::string Chores::QueueOf(ShardId shard, bool is_stocked) const {
  return Name(shard, is_stocked ? "stocked" : "empty");
}

void Chores::Enqueue(NodeId at, const std::string& queue, const std::function<void()>& done) {
  EnqueueEncoder command({}, queue, 0);
  command.Add(JobSpec(), {});
  const auto answered = [=, this](const ExecuteResult& result) {
    if (!result.status.ok())
      return world_.After(50 * kMillisecond, [=, this] { Enqueue(at, queue, done); });
    if (done != nullptr) done();
  };
  cluster_->node(at).process()->engine().Enqueue(queue, std::move(command), answered, kNoClient);
}

void Chores::Stock(ShardId shard, NodeId at) {
  for (int i = 0; i < 20; ++i) Enqueue(at, QueueOf(shard, /*is_stocked=*/true), nullptr);
}

void Chores::Begin(ShardId shard, ShardId target, Prng& random) {
  BeginBatch(shard, target, *cluster_->AnyRunning(random)->process());
  BeginSchedule(shard, *cluster_->AnyRunning(random)->process());
  BeginPush(shard, *cluster_->AnyRunning(random)->process());
}

void Chores::BeginBatch(ShardId shard, ShardId target, Process& at) {
  const std::string queue = Name(shard, "batches");
  const std::string after = Name(target, absl::StrCat("after", shard.value()).c_str());
  const std::string follow_up = EncodeAddressedJob(after, JobSpec(), {});
  EnqueueEncoder command({}, queue, 0);
  command.SetBatch({.name = "batch", .close = true, .on_end = follow_up});
  at.engine().Enqueue(queue, std::move(command), IgnoreResult, kNoClient);
  Expect(after, &QueueRecord::total_enqueued);
}

void Chores::BeginSchedule(ShardId shard, Process& at) {
  ScheduleSpec spec;
  spec.every = LogDuration::Seconds(2);
  const std::string queue = Name(shard, "ticks");
  const std::string encoded = EncodeScheduleSpec(spec);
  const LogTime next = LogTime::FromMicros(static_cast<uint64_t>(at.LoopOf(shard).WallMicros()));
  at.engine().Execute({.request = {}, .body = PutScheduleCommand{queue, "tick", encoded, next}},
                      IgnoreResult, kNoClient);
  Expect(queue, &QueueRecord::total_enqueued);
}

void Chores::BeginPush(ShardId shard, Process& at) {
  const std::string queue = Name(shard, "hooks");
  const std::string push = EncodePushSettings({.subscribers = {{"app", "http://app/"}}});
  at.engine().Execute({.request = {}, .body = ConfigureQueueCommand{.queue = queue, .push = push}},
                      IgnoreResult, kNoClient);
  Enqueue(at.id(), queue, nullptr);
  Expect(queue, &QueueRecord::total_deleted);
}

void Chores::Expect(const std::string& queue, uint64_t QueueRecord::*total) {
  world_.After(kPatience, [this, queue, total] {
    const ShardId shard = ShardOfQueue(queue, cluster_->shape().shards);
    const auto has_seen_it = [&](const auto& node) {
      if (node->process() == nullptr) return false;
      const QueueRecord* const record =
          node->process()->at(shard).shard().machine().FindQueue(queue);
      return record != nullptr && record->*total > 0;
    };
    ++world_.stats().chores;
    if (std::ranges::any_of(cluster_->nodes(), has_seen_it)) return;
    world_.Fail("leaders do their work", absl::StrCat("nothing has happened in queue ", queue));
  });
}

void Chores::Knock(ShardId shard) {
  for (const auto& node : cluster_->nodes()) {
    if (!cluster_->Serves(node->id())) continue;
    const std::string queue = Name(shard, "knocks");
    const std::string what = absl::StrCat("shard ", shard.value(), " at node ", node->id().value());
    knocks_[what] = world_.now();
    EnqueueEncoder command({}, queue, 0);
    command.Add(JobSpec(), {});
    node->process()->engine().Enqueue(
        queue, std::move(command), [this, what](const ExecuteResult&) { knocks_.erase(what); },
        kNoClient);
  }
}

void Chores::Finish() {
  if (world_.AdvanceUntil([this] { return knocks_.empty(); }, kKnockAnsweredWithin)) return;
  if (knocks_.empty()) return;
  world_.Fail("every call is answered",
              absl::StrCat("an enqueue for ", knocks_.begin()->first, " began at ",
                           knocks_.begin()->second / kMillisecond, " ms"));
}

}  // namespace holdfast::sim::scale
