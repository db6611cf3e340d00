// How a Group begins: from what is on disk, at the start of the process and after a full disk.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "replication/node/group.h"
#include "replication/raft/configuration.h"

namespace holdfast {
namespace {

using raft::EntryType;

// A log that was never written, or in which the first write was torn.
bool IsNew(const ShardLog& log) {
  return log.hard_state == HardState() && log.first == LogIndex(1) && log.last <= LogIndex(1);
}

// Entry 1 of term 1, agreed on by definition: the members begin with the same log.
LogWrite FirstWrite(const std::vector<ReplicaId>& voters) {
  raft::ConfigChange change;
  for (const ReplicaId voter : voters) {
    change.steps.push_back({.kind = raft::ConfigStep::Kind::kAddVoter, .replica = voter});
  }
  LogWrite write;
  write.entries.push_back(
      {.term = Term(1),
       .index = LogIndex(1),
       .type = EntryType::kConfiguration,
       .data = std::make_shared<const std::string>(raft::EncodeConfigChange(change))});
  write.hard_state = raft::HardState{.term = Term(1), .vote = ReplicaId(), .commit = LogIndex(1)};
  write.sync = SyncMode::kNow;
  return write;
}

// Checks that the log holds what the state says was applied from it. Errors: as
// ReplicatedLog::Start.
absl::Status CheckLog(const LogStore& store, ShardId id, const AppliedState& applied) {
  const ShardLog log = store.Describe(id);
  const std::string shard = absl::StrCat("shard ", id.value(), ": ");
  const LogIndex at = applied.position.index;
  if (log.hard_state.commit > log.last) {
    return absl::DataLossError(
        absl::StrCat(shard, "entries through ", log.hard_state.commit.value(),
                     " were committed, but the log ends at ", log.last.value()));
  }
  if (applied.installing) return absl::OkStatus();
  if (log.last < at) {
    return absl::DataLossError(absl::StrCat(shard, "the state has entries through ", at.value(),
                                            ", but the log ends at ", log.last.value(),
                                            ": the log lost synced entries"));
  }
  if (log.first > Next(at)) {
    return absl::DataLossError(absl::StrCat(
        shard, "the state has entries through ", at.value(), ", but the log begins at ",
        log.first.value(), ": the state lost a flush after which the log was cut"));
  }
  if (at >= Previous(log.first) && at != LogIndex()) {
    ASSIGN_OR_RETURN(const Term term, store.TermAt(id, at));
    if (term != applied.position.term) {
      return absl::DataLossError(absl::StrCat(shard, "entry ", at.value(), " has term ",
                                              term.value(), " in the log and ",
                                              applied.position.term.value(), " in the state"));
    }
  }
  if (at != LogIndex() || log.last == LogIndex()) return absl::OkStatus();
  std::vector<StoredEntry> first;
  RETURN_IF_ERROR(store.ReadEntries(id, LogIndex(1), LogIndex(2), 0, &first));
  if (first.empty() || first[0].type != static_cast<uint8_t>(EntryType::kConfiguration)) {
    return absl::FailedPreconditionError(
        absl::StrCat(shard,
                     "the log does not begin with the shard's replicas, because an unreleased "
                     "version wrote it; start with an empty data directory"));
  }
  return absl::OkStatus();
}

// What the log lacks before a core can start from it: the first entry of a new group, or the reset
// to an installed snapshot. nullopt: nothing.
std::optional<LogWrite> MissingWrite(const LogStore& store, const Group::Options& options,
                                     LogPosition delivered, bool state_installed) {
  const bool is_new = IsNew(store.Describe(options.shard)) && delivered.index == LogIndex() &&
                      !ReadTombstone(store, options.shard).has_value();
  if (is_new && !options.initial_voters.empty()) return FirstWrite(options.initial_voters);
  if (!state_installed) return std::nullopt;
  const absl::StatusOr<Term> term = store.TermAt(options.shard, delivered.index);
  if (term.ok() && *term == delivered.term) return std::nullopt;
  LogWrite write;
  write.reset = delivered;
  write.sync = SyncMode::kNow;
  return write;
}

// What the core starts from. The commit index on disk is a hint. Entries may have been written
// without the hard state that was to follow them: then nothing was promised in their term.
raft::Core::Options CoreOptions(const LogStore& store, const Group::Options& options,
                                LogIndex applied, const raft::Configuration& configuration) {
  const ShardLog log = store.Describe(options.shard);
  raft::HardState state = {log.hard_state.term, log.hard_state.vote, log.hard_state.commit};
  state.commit = std::max(state.commit, applied);
  if (log.last_term > state.term) state = {log.last_term, ReplicaId(), state.commit};
  raft::Core::Options result;
  result.id = options.self;
  result.election_ticks = options.election_ticks;
  result.heartbeat_ticks = options.heartbeat_ticks;
  result.seed = options.seed;
  result.hard_state = state;
  result.applied = applied;
  result.configuration = configuration;
  if (const std::optional<Tombstone> tombstone = ReadTombstone(store, options.shard)) {
    if (!options.forced_alone) result.tombstone = tombstone->last;
  }
  result.message_bytes_max = options.message_bytes_max;
  result.inflight_messages_max = options.inflight_messages_max;
  result.inflight_bytes_max = options.inflight_bytes_max;
  return result;
}

}  // namespace

absl::Status Group::Start(const AppliedState& applied) {
  CHECK(executor_->IsCurrent());
  CHECK(core_ == nullptr && delivered_.index == LogIndex());
  if (applied.position.index != LogIndex()) {
    std::optional<raft::Configuration> configuration =
        raft::DecodeConfiguration(applied.configuration);
    if (!configuration.has_value()) {
      return absl::FailedPreconditionError(
          absl::StrCat("shard ", options_.shard.value(),
                       ": the state does not name the shard's replicas, because an unreleased "
                       "version wrote it; start with an empty data directory"));
    }
    configuration_.Set(*std::move(configuration), applied.position.index);
  }
  tombstone_ = ReadTombstone(*store_, options_.shard);
  // A state beyond the tombstone was put here by a forced recovery since.
  const bool was_dropping =
      tombstone_.has_value() && tombstone_->is_dropping && applied.position <= tombstone_->last;
  if (!was_dropping) RETURN_IF_ERROR(CheckLog(*store_, options_.shard, applied));
  if (options_.forced_alone) configuration_.ForceAlone(store_->Describe(options_.shard).last);
  delivered_ = applied.position;
  applied_ = applied.position.index;
  state_installed_ = applied.installing;
  started_ = true;
  if (HasNothing()) {
    drop_ = DropStep::kNone;
    if (tombstone_.has_value()) clock_.Forget();
  }
  if (was_dropping) drop_ = DropStep::kEmptyLog;
  StartCore();
  if (drop_ != DropStep::kNone) ReportView();
  return absl::OkStatus();
}

void Group::StartCore() {
  if (phase_ == Phase::kFailed) return;
  if (drop_ != DropStep::kNone) return ContinueDrop();
  std::optional<LogWrite> missing = MissingWrite(*store_, options_, delivered_, state_installed_);
  if (missing.has_value()) {
    return io_->Write(*std::move(missing),
                      [this](const absl::Status& status) { OnStartStep(status); });
  }
  log_.Load(*store_, options_.shard);
  core_from_ = delivered_.index;
  core_ = std::make_unique<raft::Core>(
      CoreOptions(*store_, options_, core_from_, configuration_.get()), &log_);
  phase_ = Phase::kRunning;
  clock_.SetLeading(core_->role() == raft::Role::kLeader);
  leadership_.Stop(absl::UnavailableError("this replica does not lead the shard"));
  Process();
}

void Group::OnStartStep(const absl::Status& status) {
  CHECK(executor_->IsCurrent());
  if (status.ok() || phase_ == Phase::kFailed) return StartCore();
  if (!absl::IsResourceExhausted(status)) return Fail(status);
  phase_ = Phase::kHalted;
  Restart();
}

// --- A failed write.

void Group::OnWriteFailed(const absl::Status& status) {
  do {
    writes_.Pop();
  } while (writes_.IsNextDone());
  if (MutantIs(Mutant::kLeadAfterFailedWrite) || phase_ == Phase::kFailed) return;
  // Writes behind the first that failed fail too.
  if (phase_ == Phase::kRunning) {
    phase_ = Phase::kHalted;
    standbys_.End();
    core_ = nullptr;
    writes_.DropHardState();
    const bool disk_full = absl::IsResourceExhausted(status);
    if (disk_full) disk_full_at_micros_ = executor_->MonotonicMicros();
    has_written_since_full_ = false;
    // Peers may have what was not written here. Only without peers is it certainly nowhere.
    const bool certain = disk_full && configuration_.IsAlone();
    // A full disk passes. After any other failure, nothing more will be known here.
    leadership_.Stop(certain     ? status
                     : disk_full ? absl::UnavailableError(status.message())
                                 : absl::UnknownError(status.message()));
    reads_.Refuse(absl::UnavailableError(status.message()));
    ReportView();
    if (!disk_full) return Fail(status);
  }
  if (writes_.empty()) Restart();
}

void Group::Restart() {
  if (phase_ != Phase::kHalted) return;
  phase_ = Phase::kRestarting;
  executor_->RunAt(executor_->MonotonicMicros() + options_.retry_micros, [this] {
    if (phase_ == Phase::kFailed) return;
    if (installing_ || !writes_.empty()) {
      phase_ = Phase::kHalted;  // the end of the last of them calls Restart again
      return;
    }
    io_->Resume([this](const absl::Status& status) {
      CHECK(executor_->IsCurrent());
      if (!status.ok()) return Fail(status);
      StartCore();
    });
  });
}

void Group::Fail(const absl::Status& status) {
  if (std::exchange(phase_, Phase::kFailed) == Phase::kFailed) return;
  standbys_.End();
  leadership_.Stop(absl::UnknownError(status.message()));
  reads_.Refuse(absl::UnavailableError(status.message()));
  io_->OnFatal(status);
}

}  // namespace holdfast
