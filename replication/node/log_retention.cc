#include "replication/node/log_retention.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "base/check.h"
#include "replication/node/log_write.h"
#include "replication/replicated_log.h"

namespace holdfast {

LogIndex LogRetention::LastNeedless(LogIndex flushed, const raft::Core& core) const {
  if (parts_.configuration->IsAlone()) return flushed;
  const LogIndex cut =
      std::min(flushed, parts_.store->LastBehind(options_.shard, options_.keep_bytes));
  uint64_t catch_up_bytes = options_.catch_up_bytes;
  if (const std::atomic<uint64_t>* raised = options_.raised_catch_up_bytes) {
    catch_up_bytes = std::max(catch_up_bytes, raised->load(std::memory_order_relaxed));
  }
  const LogIndex least = parts_.store->LastBehind(options_.shard, catch_up_bytes);
  return parts_.peers->LimitCut(cut, least, core.GetStatus());
}

void LogRetention::Cut(LogIndex flushed, const raft::Core& core) const {
  ReplicaLog& log = *parts_.log;
  LogPosition through;
  through.index = LastNeedless(flushed, core);
  if (through.index < log.First()) return;
  CHECK(log.TermAt(through.index, &through.term) == raft::LogRead::kOk);
  log.Compact(through.index);
  LogWrite write;
  write.compact = through;
  // If this write fails, the store has failed, and the next write reports it.
  parts_.io->Write(std::move(write), [](const absl::Status&) {});
}

}  // namespace holdfast
