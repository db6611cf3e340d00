#include "server/engine/shard/leader_commands.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

// Other commands may evict what was loaded for an Expire. So it waits for at most 4 loads, or for
// 1,024 short ones that step over deleted rows.
constexpr int kLoadEffortMax = 1024;
constexpr int kEffortOfWholeLoad = 256;
// How often replicas note the hash of their state, unless the shard is idle.
constexpr int64_t kMarkEveryMicros = 30'000'000;

}  // namespace

void LeaderCommands::AddDue(LogTime now) {
  AddLevel();
  AddExpire(now);
  AddMark();
}

void LeaderCommands::AddLevel() {
  const FeatureLevel wanted = leadership_->ComingLevel();
  if (wanted <= std::max(machine_->level(), proposed_level_)) return;
  proposed_level_ = wanted;
  const bool is_new = machine_->level() == kFirstLevel && wanted >= kLevelOfDefaultRetry;
  proposer_->SubmitInternal(
      {.request = {},
       .body = RaiseLevelCommand{.level = wanted,
                                 .default_retry = is_new ? new_default_retry_ : RetryPolicy()}});
}

bool LeaderCommands::MayExpire() const {
  const BulkWork work = proposer_->bulk_terms().work;
  if (expiry_ != Expiry::kIdle || work == BulkWork::kRests || !leadership_->serves()) return false;
  return !has_backlog_ || work == BulkWork::kGoesOn;
}

void LeaderCommands::AddExpire(LogTime now) {
  if (has_backlog_ && proposer_->bulk_terms().work == BulkWork::kRests) steps_.Rests();
  if (!MayExpire()) return;
  if (machine_->NextDeadline() > now && !machine_->HasGarbage()) return;
  if (load_effort_ == 0) expire_began_micros_ = executor_->MonotonicMicros();
  // In a backlog, every second step serves the queues that have come due since it began.
  const DueOrder order = has_backlog_ && expire_order_ == DueOrder::kOldestFirst
                             ? DueOrder::kNewestFirst
                             : DueOrder::kOldestFirst;
  const Command expire = {.request = {}, .body = ExpireCommand{steps_.jobs(), order}};
  if (has_backlog_ && LoadAhead(expire, now)) return;
  expiry_ = Expiry::kQueued;
  expire_order_ = order;
  load_effort_ = 0;
  proposer_->SubmitInternal(expire);
}

// Once the command is in the log, every later one would wait for its rows.
bool LeaderCommands::LoadAhead(const Command& expire, LogTime now) {
  if (load_effort_ >= kLoadEffortMax) return false;
  Needs needs = machine_->NeedsOf(expire, now);
  if (needs.empty()) return false;
  expiry_ = Expiry::kLoading;
  applier_->Load(std::move(needs), [this](Applier::LoadEnd end) {
    if (expiry_ != Expiry::kLoading) return;
    expiry_ = Expiry::kIdle;
    load_effort_ += end == Applier::LoadEnd::kWhole ? kEffortOfWholeLoad : 1;
    on_loaded_();
  });
  return true;
}

// Marks only go beside other commands, so that an idle shard logs nothing.
void LeaderCommands::AddMark() {
  if (machine_->level() < kOldestServedLevel || !proposer_->HasWork()) return;
  const int64_t now = executor_->MonotonicMicros();
  if (now < next_mark_micros_) return;
  next_mark_micros_ = now + kMarkEveryMicros;
  proposer_->SubmitInternal({.request = {}, .body = MarkStateCommand{}});
}

void LeaderCommands::Proposed(LogPosition position) {
  if (expiry_ != Expiry::kQueued) return;
  expiry_ = Expiry::kProposed;
  expire_index_ = position.index;
}

void LeaderCommands::Applied(LogPosition position) {
  if (expiry_ != Expiry::kProposed || position.index < expire_index_) return;
  expiry_ = Expiry::kIdle;
  steps_.Applied(executor_->MonotonicMicros() - expire_began_micros_);
  has_backlog_ = machine_->HasGarbage() || machine_->NextDeadline() <= machine_->now();
}

LogTime LeaderCommands::NextDeadline() const {
  return MayExpire() ? machine_->NextDeadline() : LogTime::Never();
}

absl::Status LeaderCommands::CheckLevel(std::string_view command) const {
  if (!leadership_->serves())
    RETURN_IF_ERROR(CheckTakenAtLevel(leadership_->ComingLevel(), command));
  const FeatureLevel needed = LevelOf(command);
  const FeatureLevel has = leadership_->ComingLevel();
  if (needed <= has) return absl::OkStatus();
  return absl::UnimplementedError(absl::StrCat(
      "this needs feature level ", needed.value(), ", but the cluster has level ", has.value(),
      ". When all nodes run the new version, run holdfast cluster upgrade"));
}

void LeaderCommands::ExpireNode(const NodeRun& run) {
  proposer_->SubmitInternal(
      {.request = {}, .body = NodeLostCommand{.node = run.node, .incarnation = run.incarnation}});
}

bool LeaderCommands::ExpireNodes(absl::FunctionRef<bool(NodeId)> is_dead) {
  bool any = false;
  for (const NodeRun& run : machine_->OpenRuns()) {
    if (!is_dead(run.node)) continue;
    ExpireNode(run);
    any = true;
  }
  return any;
}

}  // namespace holdfast
