#include "queue/commands/admission.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "queue/commands/commands.h"
#include "queue/commands/restored_keys.h"
#include "queue/model/caps.h"
#include "queue/model/group_rules.h"

namespace holdfast {
namespace {

// What a job takes of the limits.
struct JobLoad {
  uint64_t bytes = 0;
  std::string_view group = {};
  bool is_of_command = false;  // otherwise it is in the queue already
};

// Adds a command's jobs to a copy of the counts that its queue's limits apply to.
class RoomTrial {
 public:
  explicit RoomTrial(const QueueState& queue)
      : queue_(queue),
        jobs_{.all = LiveJobsOf(queue.record), .limit = queue.record.options.max_jobs},
        bytes_{.all = queue.record.bytes - queue.record.flow->oversized_bytes,
               .limit = queue.record.options.max_bytes} {}

  // `place`: the job's in the command.
  void Add(size_t place, const JobSpec& spec, const std::optional<JobLoad>& replaced) {
    if (replaced.has_value()) Remove(*replaced);
    // An exchange needs no room, even above a limit.
    if (!jobs_.Add(1) && !replaced.has_value()) Refuse(OutcomeCode::kQueueFullJobs);
    if (!bytes_.Add(spec.payload_size_bytes)) Refuse(OutcomeCode::kQueueFullBytes);
    if (spec.group.empty()) return;
    Count& group = CountOfGroup(spec.group);
    if (!group.Add(1) && !(replaced.has_value() && replaced->group == spec.group)) {
      Refuse(OutcomeCode::kGroupFull, OutcomeNumber::OfFullGroup(place, group.limit));
    }
  }

  // nullopt if all jobs had room.
  std::optional<Outcome> Refusal() const {
    if (!refusal_.has_value()) return std::nullopt;
    bool never_fits = jobs_.never_fits() || bytes_.never_fits();
    for (const auto& [name, group] : groups_) never_fits |= group.never_fits();
    return never_fits ? Refused(OutcomeCode::kNeverFits) : refusal_;
  }

 private:
  struct Count {
    uint64_t all = 0;
    uint64_t of_command = 0;
    uint64_t limit = 0;  // 0: none

    // False if that exceeds the limit.
    bool Add(uint64_t amount) {
      all += amount;
      of_command += amount;
      return limit == 0 || all <= limit;
    }
    void Remove(uint64_t amount, bool is_of_command) {
      all -= amount;
      if (is_of_command) of_command -= amount;
    }
    bool never_fits() const { return limit != 0 && of_command > limit; }
  };

  Count& CountOfGroup(std::string_view name) {
    const auto [group, is_new] = groups_.try_emplace(name);
    if (is_new) {
      const GroupRoom room = RoomOfGroup(queue_, name, nullptr);
      group->second = {.all = room.jobs, .limit = room.limit};
    }
    return group->second;
  }

  void Remove(const JobLoad& job) {
    jobs_.Remove(1, job.is_of_command);
    bytes_.Remove(job.bytes, job.is_of_command);
    if (!job.group.empty()) CountOfGroup(job.group).Remove(1, job.is_of_command);
  }

  void Refuse(OutcomeCode code, OutcomeNumber number = {}) {
    if (refusal_.has_value()) return;
    refusal_ = Refused(code);
    refusal_->number = number;
  }

  const QueueState& queue_;
  Count jobs_;
  Count bytes_;
  std::map<std::string_view, Count> groups_;
  std::optional<Outcome> refusal_;
};

JobLoad LoadOfQueuedJob(const Job& job, const Tables& tables) {
  JobLoad load = {.bytes = job.is_oversized ? 0 : CountedBytesOf(job)};
  if (HasGroup(job)) load.group = tables.groups.Find(job.group)->record.name;
  return load;
}

Outcome RefusedByGuard(WarningCause cause) {
  Outcome outcome = Refused(OutcomeCode::kWarningRejected);
  outcome.number = OutcomeNumber::OfCause(cause);
  return outcome;
}

// `earlier`: the last job with the same key that the command has added.
bool IsDuplicateInCommand(const JobSpec& spec, const JobSpec& earlier) {
  if (!earlier.buried) return spec.on_repeat == OnRepeat::kKeep;
  const bool has_window =
      earlier.dedup_scope == DedupScope::kWindow || earlier.dedup_scope == DedupScope::kNaming;
  const bool passes_window = spec.dedup_scope == DedupScope::kNaming &&
                             spec.on_repeat == OnRepeat::kReplace &&
                             spec.dedup_window == LogDuration();
  return has_window && !passes_window;
}

// Walks through the jobs of a whole enqueue, as EnqueueOne would.
class WholeTrial {
 public:
  // `queue`: nullptr if it does not exist yet.
  WholeTrial(const EnqueueCommand& command, QueueState* queue, const BatchNode* batch,
             MachineParts* machine)
      : command_(command),
        queue_(queue),
        batch_(batch),
        machine_(machine),
        joins_(Joins{command.batch.has_value() &&
                     (batch == nullptr || batch->row.is_strict || command.batch->strict)}) {}

  std::optional<Outcome> Run() {
    // Expired jobs end here, before the room is counted.
    for (const JobSpec& spec : command_.jobs) OwnerOf(AsJudged(spec));
    if (queue_ != nullptr && HasLimits(queue_->record)) room_.emplace(*queue_);
    for (size_t place = 0; place < command_.jobs.size(); ++place) {
      if (std::optional<Outcome> refusal = Try(place)) return refusal;
    }
    return room_.has_value() ? room_->Refusal() : std::nullopt;
  }

 private:
  static bool HasLimits(const QueueRecord& queue) {
    return queue.options.max_jobs != 0 || queue.options.max_bytes != 0 || HasGroupCaps(queue);
  }

  // A pending job takes its key only at its release.
  bool UsesKey(const JobSpec& spec) const {
    return !spec.dedup_key.empty() && command_.pending.none();
  }

  bool IsRestored(const JobSpec& spec) const {
    return !spec.restore_key.empty() && command_.pending.none();
  }
  // Only its restore key can make a restored job a duplicate.
  JobSpec AsJudged(const JobSpec& spec) const {
    return IsRestored(spec) ? SpecOfRestoreKey(spec) : spec;
  }

  KeyOwner OwnerOf(const JobSpec& spec) const {
    if (queue_ == nullptr || !UsesKey(spec) || !IsValidSpec(spec)) return {};
    return FindKeyOwner(queue_, spec, joins_, machine_);
  }

  std::optional<Outcome> Try(size_t place) {
    const JobSpec spec = AsJudged(command_.jobs[place]);
    if (!IsValidSpec(spec) || !IsValidSpec(command_.jobs[place]) || spec.past.has_value() ||
        (spec.buried && !command_.pending.none())) {
      return Refused(OutcomeCode::kInvalidArgument);
    }
    std::optional<JobLoad> replaced;
    if (const auto earlier = added_by_key_.find(spec.dedup_key); earlier != added_by_key_.end()) {
      const JobSpec other = AsJudged(command_.jobs[earlier->second]);
      if (IsDuplicateInCommand(spec, other)) return std::nullopt;
      if (!other.buried) replaced = JobLoad{other.payload_size_bytes, other.group, true};
    } else if (const KeyOwner owner = OwnerOf(spec); owner.is_replaced) {
      replaced = LoadOfQueuedJob(owner.node->job, machine_->tables);
    } else if (owner.id != JobId()) {
      return TryRepeat(spec, owner);
    }
    if (const auto cause = GuardOf(spec)) return RefusedByGuard(*cause);
    if (room_.has_value()) room_->Add(place, spec, replaced);
    if (UsesKey(spec) && place + 1 < command_.jobs.size()) added_by_key_[spec.dedup_key] = place;
    return std::nullopt;
  }

  std::optional<WarningCause> GuardOf(const JobSpec& spec) const {
    if (IsRestored(spec)) return std::nullopt;
    if (queue_ != nullptr) return GuardOfNewJob(queue_->record, spec, machine_->rejects);
    return GuardOfNewJob(QueueRecord(), spec, machine_->rejects);
  }

  std::optional<Outcome> TryRepeat(const JobSpec& spec, const KeyOwner& owner) const {
    if (const auto cause = GuardOfRepeat(spec, owner, machine_->rejects)) {
      return RefusedByGuard(*cause);
    }
    if (joins_ == Joins::kBatch && owner.node != nullptr &&
        machine_->tables.FindBatchOf(owner.node->job) != batch_ &&
        IsInRunningBatch(owner.node->job, machine_->tables)) {
      return Refused(OutcomeCode::kInOtherBatch);
    }
    return std::nullopt;
  }

  const EnqueueCommand& command_;
  QueueState* const queue_;
  const BatchNode* const batch_;
  MachineParts* const machine_;
  const Joins joins_;
  std::optional<RoomTrial> room_;
  std::map<std::string_view, size_t> added_by_key_;  // places in the command
};

}  // namespace

bool IsInRunningBatch(const Job& job, const Tables& tables) {
  const BatchNode* const batch = tables.FindBatchOf(job);
  return batch != nullptr && batch->row.state < BatchState::kEnded &&
         (IsBatchMember(job) || IsAwaitedByBatch(job));
}

std::optional<Outcome> RefuseWhole(const EnqueueCommand& command, const BatchNode* batch,
                                   MachineParts* machine) {
  if (!machine->rejects.is_whole) return std::nullopt;
  return WholeTrial(command, machine->tables.queues.Find(command.queue), batch, machine).Run();
}

}  // namespace holdfast
