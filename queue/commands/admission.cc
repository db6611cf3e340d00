#include "queue/commands/admission.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "base/string_hash.h"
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

JobLoad LoadOfNewJob(const JobSpec& spec) { return {spec.payload_size_bytes, spec.group, true}; }

bool HasLimits(const QueueRecord& queue) {
  return queue.options.max_jobs != 0 || queue.options.max_bytes != 0 || HasGroupCaps(queue);
}

// Adds a command's jobs to a copy of the counts that its queue's limits apply to.
class RoomTrial {
 public:
  explicit RoomTrial(const QueueState& queue)
      : queue_(queue),
        jobs_{.all = LiveJobsOf(queue.record), .limit = queue.record.options.max_jobs},
        bytes_{.all = queue.record.bytes - queue.record.flow->oversized_bytes,
               .limit = queue.record.options.max_bytes} {}

  // `place`: the job's in the command.
  void Add(size_t place, const JobLoad& job, const std::optional<JobLoad>& replaced) {
    if (replaced.has_value()) Remove(*replaced);
    // An exchange needs no room, even above a limit.
    if (!jobs_.Add(1) && !replaced.has_value()) Refuse(OutcomeCode::kQueueFullJobs);
    if (!bytes_.Add(job.bytes)) Refuse(OutcomeCode::kQueueFullBytes);
    if (job.group.empty() || !HasGroupCaps(queue_.record)) return;
    Count& group = CountOfGroup(job.group);
    if (!group.Add(1) && !(replaced.has_value() && replaced->group == job.group)) {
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
    if (job.group.empty() || !HasGroupCaps(queue_.record)) return;
    CountOfGroup(job.group).Remove(1, job.is_of_command);
  }

  void Refuse(OutcomeCode code, OutcomeNumber number = {}) {
    if (refusal_.has_value()) return;
    refusal_ = Refused(code);
    refusal_->number = number;
  }

  const QueueState& queue_;
  Count jobs_;
  Count bytes_;
  absl::flat_hash_map<std::string_view, Count, StringHash, StringEqual> groups_;
  std::optional<Outcome> refusal_;
};

JobLoad LoadOfQueuedJob(const Job& job, const Tables& tables) {
  JobLoad load = {.bytes = job.is_oversized ? 0 : CountedBytesOf(job)};
  if (HasGroup(job)) load.group = tables.groups.Find(job.group)->record.name;
  return load;
}

Outcome RefusedFor(const ItemOutcome& item) {
  Outcome outcome = Refused(item.code);
  if (item.code == OutcomeCode::kWarningRejected) {
    outcome.number = OutcomeNumber::OfCause(GuardOfItem(item));
  }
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

// Judges the jobs of a whole enqueue before any of them is added.
class WholeTrial {
 public:
  WholeTrial(const EnqueueCommand& command, const BatchNode* batch, MachineParts* machine)
      : command_(command),
        queue_(machine->tables.queues.Find(command.queue)),
        machine_(machine),
        terms_{.guards = machine->rejects,
               .joins = Joins{command.batch.has_value() &&
                              (batch == nullptr || batch->row.is_strict || command.batch->strict)},
               .batch = batch},
        judged_(command.jobs) {
    const auto is_restored = [this](const JobSpec& spec) { return IsRestored(spec); };
    if (std::ranges::none_of(command.jobs, is_restored)) return;
    for (const JobSpec& spec : command.jobs) {
      by_restore_key_.push_back(IsRestored(spec) ? SpecOfRestoreKey(spec) : spec);
    }
    judged_ = by_restore_key_;
  }

  WholeVerdict Run() {
    // Expired jobs end here, before the room is counted.
    FindOwners();
    if (queue_ != nullptr && HasLimits(queue_->record)) room_.emplace(*queue_);
    for (size_t place = 0; place < judged_.size(); ++place) {
      if (const std::optional<ItemOutcome> item = Try(place)) return {.refusal = RefusedFor(*item)};
    }
    WholeVerdict verdict;
    if (room_.has_value()) verdict.refusal = room_->Refusal();
    if (!owners_.empty()) verdict.first_owner = owners_.front();
    return verdict;
  }

 private:
  // A pending job takes its keys only at its release.
  bool UsesKey(const JobSpec& spec) const {
    return !spec.dedup_key.empty() && command_.pending.none();
  }
  bool IsRestored(const JobSpec& spec) const {
    return !spec.restore_key.empty() && command_.pending.none();
  }

  void FindOwners() {
    if (queue_ == nullptr) return;
    for (size_t place = 0; place < judged_.size(); ++place) {
      const JobSpec& spec = judged_[place];
      if (!UsesKey(spec) || !IsValidSpec(spec)) continue;
      if (owners_.empty()) owners_.resize(judged_.size());
      owners_[place] = FindKeyOwner(queue_, spec, terms_.joins, machine_);
    }
  }

  bool IsValid(size_t place) const {
    const JobSpec& spec = command_.jobs[place];
    return IsValidSpec(spec) && (!IsRestored(spec) || IsValidSpec(judged_[place])) &&
           !spec.past.has_value() && (!spec.buried || command_.pending.none());
  }

  // The job's refusal, unless that is for lack of room.
  std::optional<ItemOutcome> Try(size_t place) {
    static const QueueRecord* const kNewQueue = new QueueRecord();
    if (!IsValid(place))
      return ItemOutcome{.code = OutcomeCode::kInvalidArgument, .job = {}, .due = {}};
    const JobSpec& spec = judged_[place];
    KeyOwner owner;
    std::optional<JobLoad> replaced;
    if (const auto earlier = added_by_key_.find(spec.dedup_key); earlier != added_by_key_.end()) {
      if (IsDuplicateInCommand(spec, *earlier->second)) return std::nullopt;
      if (!earlier->second->buried) replaced = LoadOfNewJob(*earlier->second);
    } else if (!owners_.empty()) {
      owner = owners_[place];
      if (owner.is_replaced) replaced = LoadOfQueuedJob(owner.node->job, machine_->tables);
    }
    AdmissionTerms terms = terms_;
    if (IsRestored(spec)) terms.guards = {};
    const QueueRecord& queue = queue_ == nullptr ? *kNewQueue : queue_->record;
    const std::optional<ItemOutcome> refusal =
        RefuseJob(queue, spec, owner, terms, machine_->tables);
    if (refusal.has_value() || owner.makes_duplicate()) return refusal;
    if (room_.has_value()) room_->Add(place, LoadOfNewJob(spec), replaced);
    if (UsesKey(spec) && place + 1 < judged_.size()) added_by_key_[spec.dedup_key] = &spec;
    return std::nullopt;
  }

  const EnqueueCommand& command_;
  QueueState* const queue_;  // nullptr if it does not exist yet
  MachineParts* const machine_;
  const AdmissionTerms terms_;
  // The command's jobs. Only its restore key can make a restored job a duplicate, so such a job has
  // that as its dedup key here.
  std::span<const JobSpec> judged_;
  std::vector<JobSpec> by_restore_key_;      // backs judged_ if a job is restored
  absl::InlinedVector<KeyOwner, 1> owners_;  // by place. Empty if no key was looked up
  std::optional<RoomTrial> room_;
  absl::flat_hash_map<std::string_view, const JobSpec*, StringHash, StringEqual> added_by_key_;
};

}  // namespace

bool IsInOtherRunningBatch(const Job& job, const BatchNode* own, const Tables& tables) {
  const BatchNode* const batch = tables.FindBatchOf(job);
  return batch != nullptr && batch != own && batch->row.state < BatchState::kEnded &&
         (IsBatchMember(job) || IsAwaitedByBatch(job));
}

WholeVerdict JudgeWhole(const EnqueueCommand& command, const BatchNode* batch,
                        MachineParts* machine) {
  if (!machine->rejects.is_whole) return {};
  return WholeTrial(command, batch, machine).Run();
}

bool LacksRoomForAll(const EnqueueCommand& command, const QueueState& queue,
                     const MachineParts& machine) {
  if (!HasLimits(queue.record)) return false;
  RoomTrial room(queue);
  absl::flat_hash_map<std::string_view, uint64_t, StringHash, StringEqual> bytes_by_new_key;
  for (JobSpec spec : command.jobs) {
    if (!command.pending.none()) spec.dedup_key = {};
    JobLoad job = LoadOfNewJob(spec);
    // At these levels a replaced job makes no room in its group. Its successor needs none if it
    // has the same group, or replaces a job of this command.
    std::optional<JobLoad> replaced;
    if (const auto it = bytes_by_new_key.find(spec.dedup_key); it != bytes_by_new_key.end()) {
      if (spec.on_repeat == OnRepeat::kKeep) continue;
      replaced = JobLoad{.bytes = it->second, .is_of_command = true};
      job.group = {};
    } else if (const KeyForecast key = ForecastKey(queue, spec, machine); key.owner != JobId()) {
      if (!key.replaces) continue;
      replaced = LoadOfQueuedJob(*key.job, machine.tables);
      if (std::exchange(replaced->group, {}) == job.group) job.group = {};
    }
    room.Add(0, job, replaced);
    if (!spec.dedup_key.empty()) bytes_by_new_key[spec.dedup_key] = job.bytes;
  }
  return room.Refusal().has_value();
}

}  // namespace holdfast
