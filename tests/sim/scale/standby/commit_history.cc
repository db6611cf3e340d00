#include "tests/sim/scale/standby/commit_history.h"

#include <algorithm>
#include <variant>

#include "base/check.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/entry_codec.h"
#include "tests/sim/log_image.h"

namespace holdfast::sim::scale {
namespace {

// The `peer` and the number of each such command in the entry.
template <class Body>
std::vector<std::pair<ShardId, uint64_t>> TransfersIn(const raft::Entry& entry,
                                                      ShardId Body::*peer) {
  std::vector<std::pair<ShardId, uint64_t>> found;
  if (entry.type != raft::EntryType::kCommands) return found;
  EntryReader reader = EntryReader::Open(*entry.data).value();
  for (DecodedCommand decoded; !reader.done();) {
    CHECK(reader.Next(&decoded).ok());
    const Body* const body = std::get_if<Body>(&decoded.command.body);
    if (body != nullptr) found.emplace_back(body->*peer, body->transfer);
  }
  return found;
}

uint64_t CountThrough(const std::vector<LogIndex>& indexes, LogIndex last) {
  return static_cast<uint64_t>(std::ranges::upper_bound(indexes, last) - indexes.begin());
}

}  // namespace

std::vector<std::pair<ShardId, uint64_t>> AcknowledgementsIn(const raft::Entry& entry) {
  return TransfersIn(entry, &AcknowledgeCommand::to);
}

CommitHistory::Effects CommitHistory::OnCommitted(ShardId shard, const raft::Entry& entry) {
  const int64_t now = cluster_->world().now();
  CHECK_EQ(entry.index, Next(committed(shard)));
  commits_[shard.value()].push_back({entry.term, now});
  Effects effects;
  for (const auto& [from, number] : TransfersIn(entry, &DeliverCommand::from)) {
    if (from == shard) continue;
    Transfers& transfers = transfers_[{from, shard}];
    if (number == transfers.delivered.size()) transfers.tries.push_back(now);
    if (number <= transfers.delivered.size()) continue;
    transfers.delivered.push_back(entry.index);
    CHECK_EQ(number, transfers.delivered.size());
    transfers.tries = {now};
    effects.delivered.emplace_back(from, shard);
    cluster_->world().Trace("transfer ", number, " from shard ", from.value(), " to ",
                            shard.value(), " is delivered at ", entry.index.value());
  }
  for (const auto& [to, number] : AcknowledgementsIn(entry)) {
    if (to == shard) continue;
    std::vector<LogIndex>& acknowledged = transfers_[{shard, to}].acknowledged;
    if (number != acknowledged.size() + 1) continue;
    acknowledged.push_back(entry.index);
    effects.acknowledged.emplace_back(shard, to);
    cluster_->world().Trace("transfer ", number, " from shard ", shard.value(), " to ", to.value(),
                            " is acknowledged at ", entry.index.value());
  }
  return effects;
}

Term CommitHistory::TermOf(ShardId shard) const {
  const std::vector<Commit>& commits = commits_[shard.value()];
  return commits.empty() ? Term() : commits.back().term;
}

LogIndex CommitHistory::SyncedAt(ReplicaId replica, ShardId shard) const {
  const LogImage& log = cluster_->judge(shard).LogOf(replica);
  const std::vector<Commit>& commits = commits_[shard.value()];
  LogIndex index = std::min(log.last(), committed(shard));
  while (index > log.base().index && log.TermAt(index) != commits[index.value() - 1].term) {
    index = Previous(index);
  }
  return index;
}

std::optional<int64_t> CommitHistory::LacksSince(ReplicaId replica, ShardId shard) const {
  const LogIndex synced = SyncedAt(replica, shard);
  if (synced == committed(shard)) return std::nullopt;
  return commits_[shard.value()][synced.value()].at;
}

uint64_t CommitHistory::DeliveredAt(ReplicaId replica, const ShardPair& pair) const {
  return CountThrough(transfers_.at(pair).delivered, SyncedAt(replica, pair.second));
}

uint64_t CommitHistory::AcknowledgedAt(ReplicaId replica, const ShardPair& pair) const {
  const LogImage& log = cluster_->judge(pair.first).LogOf(replica);
  const LogIndex synced = SyncedAt(replica, pair.first);
  uint64_t count = CountThrough(transfers_.at(pair).acknowledged, synced);
  for (LogIndex index = Next(synced); index <= log.last(); index = Next(index)) {
    for (const auto& [to, number] : AcknowledgementsIn(log.At(index))) {
      if (to == pair.second && number == count + 1) ++count;
    }
  }
  return count;
}

}  // namespace holdfast::sim::scale
