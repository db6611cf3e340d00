#include "server/cluster/members/recovery.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/blocking_counter.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "replication/node/group.h"
#include "replication/node/tombstone.h"
#include "replication/raft/config_changer.h"
#include "replication/raft/configuration.h"
#include "server/cluster/members/members_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/entry_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {
namespace {

constexpr uint64_t kReadBytesMax = 1 << 20;
// Entries behind the flushed one that are looked at for a time.
constexpr uint64_t kLookBackMax = 100;
// For the queues' rows, the reserved jobs and the small files.
constexpr uint64_t kRecoverySpareBytes = 4 << 20;
// kPlacementSection. Its package depends on this one.
constexpr char kSectionOfPlacement[] = "placement/";

absl::StatusOr<raft::Configuration> ConfigurationOf(ShardId shard, const AppliedRow& applied) {
  auto configuration = raft::DecodeConfiguration(applied.configuration);
  if (configuration.has_value()) return *std::move(configuration);
  return absl::DataLossError(
      absl::StrCat("shard ", shard.value(), ": the stored configuration cannot be read"));
}

// What an entry says of the copy.
absl::Status Take(const StoredEntry& entry, CopyPosition* position) {
  if (entry.index > position->flushed) position->unflushed_bytes += entry.payload.size();
  if (entry.type == static_cast<uint8_t>(raft::EntryType::kCommands)) {
    ASSIGN_OR_RETURN(const EntryReader reader, EntryReader::Open(entry.payload));
    position->time = std::max(position->time, reader.log_time());
  } else if (entry.type == static_cast<uint8_t>(raft::EntryType::kConfiguration) &&
             entry.index > position->flushed) {
    const auto change = raft::DecodeConfigChange(entry.payload);
    if (!change.has_value()) {
      return absl::DataLossError(absl::StrCat("entry ", entry.index.value(), " of shard ",
                                              position->shard.value(),
                                              " is not a configuration change"));
    }
    position->configuration = raft::ApplyChange(position->configuration, *change).configuration;
  }
  return absl::OkStatus();
}

absl::Status ReadLog(const LogStore& log, CopyPosition* position) {
  const ShardLog held = log.Describe(position->shard);
  std::vector<StoredEntry> entries;
  for (LogIndex next = std::max(held.first, Next(position->flushed)); next <= held.last;
       next = Next(entries.back().index)) {
    entries.clear();
    RETURN_IF_ERROR(
        log.ReadEntries(position->shard, next, Next(held.last), kReadBytesMax, &entries));
    for (const StoredEntry& entry : entries) RETURN_IF_ERROR(Take(entry, position));
  }
  LogIndex back = std::min(position->flushed, held.last);
  for (uint64_t i = 0; i < kLookBackMax && position->time == LogTime() && back >= held.first; ++i) {
    entries.clear();
    RETURN_IF_ERROR(log.ReadEntries(position->shard, back, Next(back), 0, &entries));
    RETURN_IF_ERROR(Take(entries.front(), position));
    back = Previous(back);
  }
  return absl::OkStatus();
}

absl::StatusOr<CopyPosition> PositionOf(ShardId shard, const LogStore& log,
                                        const StateSnapshot& state) {
  const ShardLog held = log.Describe(shard);
  CopyPosition position{.shard = shard,
                        .term = held.last_term,
                        .last = held.last,
                        .committed = held.hard_state.commit,
                        .flushed = {},
                        .time = {},
                        .configuration = {}};
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(state, shard));
  // The next start finishes an interrupted drop.
  const std::optional<Tombstone> tombstone = ReadTombstone(log, shard);
  if (tombstone.has_value() && tombstone->is_dropping &&
      (!applied.has_value() ||
       raft::EntryId{.term = applied->term, .index = applied->index} <= tombstone->last)) {
    position.term = Term();
    position.last = position.committed = LogIndex();
    return position;
  }
  if (applied.has_value()) {
    ASSIGN_OR_RETURN(position.configuration, ConfigurationOf(shard, *applied));
    position.flushed = applied->index;
    position.committed = std::max(position.committed, applied->index);
    // A state that another node has sent, to which the log was not reset yet.
    if (applied->index > position.last) {
      position.last = applied->index;
      position.term = applied->term;
    }
  }
  RETURN_IF_ERROR(ReadLog(log, &position));
  return position;
}

raft::Configuration Alone(ReplicaId replica) {
  raft::Configuration configuration;
  configuration.voters = {replica};
  return configuration;
}

// The first error among those that several threads report.
class FirstError {
 public:
  void Update(const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    status_.Update(status);
  }
  absl::Status Get() {
    absl::MutexLock lock(&mutex_);
    return status_;
  }

 private:
  absl::Mutex mutex_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

// That it has no other voters goes into each shard's log, and so into its state; and that what the
// others' connections held is nobody's.
absl::Status LogConfigurations(NodeEngine* engine) {
  const NodeEngine::Options& options = engine->options();
  raft::ConfigChange change;
  change.steps.push_back({.kind = raft::ConfigStep::Kind::kAddVoter,
                          .replica = ReplicaOf(options.node, options.disk)});
  // A command that changes nothing, and is applied after all the others.
  const std::string after =
      EncodeCommand({.request = {}, .body = NodeLostCommand{options.node, 0}});
  FirstError error;
  absl::BlockingCounter left(static_cast<int>(options.shards));
  for (uint32_t i = 0; i < options.shards; ++i) {
    const ShardId shard(i);
    engine->loop(engine->LoopIndexOf(shard))->Post([&, shard] {
      if (engine->group(shard)->ProposeConfigChange(change) != raft::ProposeResult::kOk) {
        error.Update(absl::InternalError(
            absl::StrCat("shard ", shard.value(), " did not accept its configuration")));
        left.DecrementCount();
        return;
      }
      // They are gone, and so are their connections.
      engine->shard(shard)->ExpireDeadNodes([](NodeId) { return true; });
      Submission submission;
      submission.command = after;
      submission.done = [&](const ExecuteResult& result) {
        error.Update(result.status);
        left.DecrementCount();
      };
      engine->shard(shard)->Submit(std::move(submission));
    });
  }
  left.Wait();
  return error.Get();
}

template <class Asked>
absl::StatusOr<typename Asked::Result> AskAlone(Engine* engine, Asked query) {
  typename Asked::Result result;
  absl::Notification done;
  engine->Ask(std::move(query), [&](typename Asked::Result answer) {
    result = std::move(answer);
    done.Notify();
  });
  done.WaitForNotification();
  RETURN_IF_ERROR(result.status);
  return result;
}

absl::Status ExecuteAlone(Engine* engine, CommandBody body) {
  absl::Status status;
  absl::Notification done;
  engine->Execute(
      {.request = {}, .body = std::move(body)},
      [&](const ExecuteResult& result) {
        status = result.status;
        if (status.ok() && result.outcome.code != OutcomeCode::kOk) {
          status = absl::InternalError("the cluster's records changed in the meantime");
        }
        done.Notify();
      },
      kNoClient);
  done.WaitForNotification();
  return status;
}

absl::Status ForgetPlacement(Engine* engine) {
  // Each round deletes rows, and nobody adds any.
  for (;;) {
    ASSIGN_OR_RETURN(
        const CatalogResult page,
        AskAlone(engine, CatalogQuery{.prefix = kSectionOfPlacement, .limit = kCatalogWritesMax}));
    if (page.catalog.empty()) return absl::OkStatus();
    PutCatalogCommand put;
    for (const CatalogEntry& row : page.catalog) put.writes.push_back({.key = row.key});
    RETURN_IF_ERROR(ExecuteAlone(engine, std::move(put)));
  }
}

absl::StatusOr<MembersView> LogMembers(Engine* engine, const ClusterMember& self,
                                       FeatureLevel level) {
  ASSIGN_OR_RETURN(const ClusterRecordResult result, AskAlone(engine, ClusterRecordQuery()));
  const ClusterRecordRow& record = result.cluster_record;
  MembersView members = ViewOf({self});
  members.version = record.version;
  members.level = level;
  if (record.version > 0) {
    ASSIGN_OR_RETURN(const MembersView before, DecodeMembers(record.record));
    members.level = std::max(level, before.level);
    if (before == members) return members;
  }
  ++members.version;
  const std::string text = EncodeMembers(members);
  RETURN_IF_ERROR(
      ExecuteAlone(engine, PutClusterRecordCommand{.version = record.version, .record = text}));
  return members;
}

absl::Status CheckFlushedAndCut(const NodeEngine::Options& options, const StateStore& state,
                                LogStore* log) {
  const std::string alone = raft::EncodeConfiguration(Alone(ReplicaOf(options.node, options.disk)));
  const std::shared_ptr<const StateSnapshot> snapshot = state.Snapshot();
  LogBatch cut;
  for (uint32_t i = 0; i < options.shards; ++i) {
    const ShardId shard(i);
    ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(*snapshot, shard));
    if (!applied.has_value() || applied->configuration != alone) {
      return absl::InternalError(absl::StrCat("shard ", i,
                                              " was not written to the state store: make sure that "
                                              "the disk has room, and run the command again"));
    }
    cut.Compact(shard, applied->index, applied->term);
  }
  RETURN_IF_ERROR(log->Write(cut, SyncMode::kNow));
  return log->Seal();
}

}  // namespace

absl::StatusOr<std::vector<CopyPosition>> Positions(uint32_t shards, const LogStore& log,
                                                    const StateStore& state) {
  const std::shared_ptr<const StateSnapshot> snapshot = state.Snapshot();
  std::vector<CopyPosition> positions;
  for (uint32_t i = 0; i < shards; ++i) {
    ASSIGN_OR_RETURN(positions.emplace_back(), PositionOf(ShardId(i), log, *snapshot));
  }
  return positions;
}

absl::StatusOr<uint64_t> RecoveryRoomBytes(uint32_t shards, const StateStore& state) {
  const std::shared_ptr<const StateSnapshot> rows = state.Snapshot();
  uint64_t job_bytes = 0;
  for (uint32_t i = 0; i < shards; ++i) {
    const ShardId shard(i);
    ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                     rows->Get(Table::kMeta, SmallRowKeyBytes(shard, GlobalsKey())));
    if (!stored.has_value()) continue;
    ASSIGN_OR_RETURN(const SmallRow row, DecodeSmallRow(GlobalsKey(), *stored));
    if (FeatureLevel(std::get<GlobalsRow>(row).machine_version) >= kLevelOfTokenFloors) continue;
    const KeyRange range = ShardRange(shard);
    ASSIGN_OR_RETURN(const uint64_t bytes,
                     rows->ApproximateSize(Table::kJob, range.begin, range.end));
    job_bytes += bytes;
  }
  // The new rows are longer, and the store merges them with the old ones into a third copy.
  return 3 * job_bytes;
}

absl::Status CheckRecoveryRoom(uint32_t shards, const LogStore& log, const StateStore& state,
                               uint64_t free_bytes) {
  ASSIGN_OR_RETURN(uint64_t needed, RecoveryRoomBytes(shards, state));
  ASSIGN_OR_RETURN(const std::vector<CopyPosition> positions, Positions(shards, log, state));
  for (const CopyPosition& position : positions) needed += position.unflushed_bytes;
  needed += kRecoverySpareBytes;
  if (free_bytes >= needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "the recovery needs ", (needed >> 20) + 1, " MiB of free disk space, and the disk has ",
      free_bytes >> 20, " MiB. Make room, or move the data directory to a larger disk"));
}

absl::StatusOr<MembersView> GoOnAlone(NodeEngine::Options options, const ClusterMember& self,
                                      LogStore* log, StateStore* state,
                                      NodeEngine::OnFatal on_fatal) {
  options.forced_alone = true;
  options.initial_voters.clear();
  NodeEngine engine(options, log, state, std::move(on_fatal));
  RETURN_IF_ERROR(engine.Start());
  RETURN_IF_ERROR(LogConfigurations(&engine));
  ASSIGN_OR_RETURN(MembersView members, LogMembers(engine.router(), self, options.level));
  RETURN_IF_ERROR(ForgetPlacement(engine.router()));
  engine.Stop(Flusher::LastFlush::kDo);
  RETURN_IF_ERROR(CheckFlushedAndCut(options, *state, log));
  return members;
}

absl::Status ApplyWholeLog(NodeEngine::Options options, ShardId shard, LogStore* log,
                           StateStore* state, NodeEngine::OnFatal on_fatal) {
  const LogIndex last = log->LastIndex(shard);
  options.forced_alone = true;
  options.initial_voters = {ReplicaOf(options.node, options.disk)};  // the other shards are new
  NodeEngine engine(options, log, state, std::move(on_fatal));
  RETURN_IF_ERROR(engine.Start());
  absl::Status status;
  absl::Notification done;
  engine.CatchUp([&](const absl::Status& caught_up) {
    status = caught_up;
    done.Notify();
  });
  done.WaitForNotification();
  RETURN_IF_ERROR(status);
  engine.Stop(Flusher::LastFlush::kDo);
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(*state->Snapshot(), shard));
  if (applied.has_value() && applied->index >= last) return absl::OkStatus();
  return absl::InternalError(absl::StrCat("the log of shard ", shard.value(),
                                          " was not written to the state store: make sure that the "
                                          "disk has room, and run the command again"));
}

}  // namespace holdfast
