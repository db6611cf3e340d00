#include "server/engine/routing/testing/test_node.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/engine/shard/overlay/flush_batch.h"
#include "xxhash.h"

namespace holdfast {

TestNode::TestNode(const Options& options)
    : options_(options), events_(EventQueue::Options{.shuffle_seed = options.shuffle_seed}) {
  for (uint32_t i = 0; i < options.shards; ++i) {
    logs_.push_back(std::make_unique<ScriptedLog>(options.commits));
  }
}

TestNode::~TestNode() { Crash(); }

void TestNode::MakeShards() {
  replicas_.emplace(ReplicaAssembly::Options{.node = options_.node,
                                             .self = options_.self,
                                             .incarnation = incarnation_,
                                             .shards = options_.shards,
                                             .on_lost = [this] {
                                               if (options_.on_lost) options_.on_lost();
                                             }});
  Shard::Options options;
  options.machine = options_.machine;
  options.node_hot_jobs_max = options_.node_hot_jobs_max;
  options.proposer = options_.proposer;
  options.waiters_max = options_.waiters_max;
  options.overlay_bytes_max = options_.overlay_bytes_max;
  options.new_default_retry = options_.new_default_retry;
  Shard::Parts parts;
  parts.executor = loop_.get();
  parts.reader = reader_.get();
  parts.large_reader = large_reader_.get();
  parts.store = store_.get();
  parts.between_flushes = [this](Task task) { reader_->Post(std::move(task)); };
  parts.on_fatal = [this](const auto& why) { fatal_.push_back(why); };
  parts.on_dirty = [] {};
  parts.flush_soon = [this] { ++flushes_asked_for_; };
  for (const auto& log : logs_) {
    ShardReplica* const replica = replicas_->Add(
        {.shard = options}, {.shard = parts, .forwarder = options_.forwarder, .log = log.get()});
    log->Attach(loop_.get(), replica->shard());
  }
  router_ = replicas_->NewRouter(options_.admission, {});
}

absl::Status TestNode::StartFollowing() {
  CHECK(router_ == nullptr);
  ++incarnation_;
  store_ = disk_.Open();
  loop_ = std::make_unique<SimulatedExecutor>(&events_);
  reader_ = std::make_unique<SimulatedExecutor>(&events_);
  large_reader_ = std::make_unique<SimulatedExecutor>(&events_);
  MakeShards();
  absl::Status status;
  for (const auto& replica : replicas_->all()) {
    OnLoop([&] {
      status.Update(replica->Start());
      replica->shard()->RaiseTo(options_.level);
    });
  }
  events_.RunUntilIdle();  // what is read back is applied
  return status;
}

void TestNode::Start() {
  const absl::Status status = StartFollowing();
  CHECK_EQ(status, absl::OkStatus());
  for (auto& log : logs_) OnLoop([&log] { log->Lead(); });
  events_.RunUntilIdle();
  for (uint32_t i = 0; i < options_.shards; ++i) {
    if (shard(i).machine().level() < options_.level) Commit(SIZE_MAX, i);
  }
  events_.RunUntilIdle();
}

void TestNode::Crash() {
  if (router_ == nullptr) return;
  disk_.Crash();
  loop_.reset();
  reader_.reset();
  large_reader_.reset();
  frozen_.reset();
  replicas_->Clear();
  router_.reset();
  store_.reset();
}

JobId TestNode::Enqueued(const Answer<ExecuteResult>& enqueue) {
  const ExecuteResult& result = Await(enqueue);
  CHECK_EQ(result.status, absl::OkStatus());
  CHECK_EQ(result.outcome.items[0].code, OutcomeCode::kOk);
  return result.outcome.items[0].job;
}

Answer<ExecuteResult> TestNode::Enqueue(const std::string& queue, std::string_view body,
                                        const JobSpec& spec) {
  Answer<ExecuteResult> answer;
  EnqueueEncoder encoder({}, queue, body.size());
  encoder.Add(spec, {.attributes = {}, .dedup_key = spec.dedup_key, .body = body});
  router_->Enqueue(queue, std::move(encoder), answer.Done(), kNoClient);
  return answer;
}

Answer<ExecuteResult> TestNode::Execute(CommandBody body, const RequestIdentity& request) {
  Answer<ExecuteResult> answer;
  router_->Execute({.request = request, .body = std::move(body)}, answer.Done(), kNoClient);
  return answer;
}

Answer<ExecuteResult> TestNode::Reserve(const std::string& queue, absl::Duration wait,
                                        ReserveId* id) {
  ReserveRequest request;
  request.queues = {queue};
  request.wait = wait;
  return Reserve(std::move(request), id);
}

Answer<ExecuteResult> TestNode::Reserve(ReserveRequest request, ReserveId* id) {
  Answer<ExecuteResult> answer;
  const ReserveId given = router_->Reserve(std::move(request), answer.Done());
  if (id != nullptr) *id = given;
  return answer;
}

Answer<QueryResult> TestNode::Ask(Query query) {
  Answer<QueryResult> answer;
  router_->Ask(std::move(query), answer.Done());
  return answer;
}

void TestNode::Commit(size_t count, uint32_t shard) {
  OnLoop([this, count, shard] { logs_[shard]->Commit(count); });
}

TestNode::Freezing TestNode::BeginFlush(uint32_t shard) {
  CHECK(!frozen_.has_value());
  const auto freezing = std::make_shared<Freezing>(Freezing::kWaits);
  OnLoop([this, shard, freezing] {
    this->shard(shard).Freeze([this, shard, freezing](Shard::Frozen frozen) {
      *freezing = frozen.generation == nullptr ? Freezing::kNothing : Freezing::kFrozen;
      if (*freezing == Freezing::kFrozen) frozen_.emplace(FrozenShard{shard, std::move(frozen)});
    });
  });
  return *freezing;
}

absl::Status TestNode::EndFlush() {
  CHECK(frozen_.has_value());
  const FrozenShard frozen = *frozen_;
  StateBatch batch;
  AddToBatch(*frozen.frozen.generation, frozen.frozen.applied, &batch);
  if (absl::Status status = store_->Flush(batch); !status.ok()) return status;
  frozen_.reset();
  OnLoop([this, &frozen] { shard(frozen.shard).Flushed(); });
  return absl::OkStatus();
}

void TestNode::Flush() {
  for (uint32_t i = 0; i < options_.shards; ++i) {
    BeginFlush(i);
    events_.RunUntilIdle();
    if (frozen()) CHECK_EQ(EndFlush(), absl::OkStatus());
    events_.RunUntilIdle();
  }
}

std::string TestNode::QueueIn(uint32_t shard, int number) const {
  for (int i = 0;; ++i) {
    const std::string name = absl::StrCat("q", i);
    const bool there = XXH3_64bits(name.data(), name.size()) % options_.shards == shard;
    if (there && number-- == 0) return name;
  }
}

}  // namespace holdfast
