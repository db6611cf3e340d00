#include "server/services/schedule/recurring_jobs.h"

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "base/printable.h"
#include "server/engine/node/node_engine.h"
#include "server/services/schedule/schedule_service.h"
#include "server/services/schedule/ticker.h"
#include "spdlog/spdlog.h"

namespace holdfast {
namespace {

void LogUnreadableSchedule(const ScheduleKey& key, const absl::Status& why) {
  spdlog::error("cannot run schedule {} of queue {}: {}", Printable(key.name), key.queue,
                Printable(std::string(why.message())));
}

}  // namespace

RecurringJobs::RecurringJobs(NodeEngine* node, Engine* engine, size_t body_bytes_max)
    : node_(node), service_(MakeScheduleService(node, engine, body_bytes_max)) {}

RecurringJobs::~RecurringJobs() = default;

void RecurringJobs::Start() {
  for (uint32_t number = 0; number < node_->options().shards; ++number) {
    const ShardId shard(number);
    Executor* const loop = node_->loop(node_->LoopIndexOf(shard));
    tickers_.push_back(std::make_unique<Ticker>(
        node_->shard(shard)->works(), node_->shard(shard)->queries(), node_->enqueue_gate(),
        node_->router()->Info().wall_shift, LogUnreadableSchedule));
    loop->Post([ticker = tickers_.back().get()] { ticker->Start(); });
  }
}

void RecurringJobs::ScanNow() {
  for (uint32_t number = 0; number < tickers_.size(); ++number) {
    Executor* const loop = node_->loop(node_->LoopIndexOf(ShardId(number)));
    // A ticker scans when it starts, and keeps its ticks in flight over a restart.
    loop->Post([ticker = tickers_[number].get()] {
      ticker->Stop();
      ticker->Start();
    });
  }
}

bool RecurringJobs::HasDueTick(ShardId shard) const {
  return tickers_[shard.value()]->HasDueTick();
}

void RecurringJobs::Stop() {
  for (uint32_t number = 0; number < tickers_.size(); ++number) {
    Executor* const loop = node_->loop(node_->LoopIndexOf(ShardId(number)));
    loop->Post([ticker = tickers_[number].get()] { ticker->Stop(); });
  }
}

}  // namespace holdfast
