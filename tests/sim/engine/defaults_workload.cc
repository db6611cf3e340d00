#include "tests/sim/engine/defaults_workload.h"

#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast::sim {
namespace {

constexpr char kDefaultsQueue[] = "defaults";
constexpr char kDefaultsGroup[] = "account";
constexpr uint32_t kDefaultsJobsMax = 3;
constexpr SimTime kDefaultsStepWithin{40'000};
constexpr char kEpisodeRuns[] = "an ordered queue works with its defaults";
constexpr char kGroupKept[] = "a cancelled job keeps its group until its lease ends";

std::function<bool(const Outcome&)> HasCode(OutcomeCode code) {
  return [code](const Outcome& outcome) { return outcome.code == code; };
}

bool IsAddedJob(const ItemOutcome& item) {
  return item.code == OutcomeCode::kOk && !item.deduplicated && !item.is_outbox_entry;
}

}  // namespace

DefaultsWorkload::DefaultsWorkload(uint64_t seed, PatientClient::Surroundings around)
    : client_(seed, std::move(around)) {
  QueueOptions options;
  options.dedup_window = kDedupWindowMax;
  options.max_jobs = kDefaultsJobsMax;
  options.group_max_reserved = 1;
  options.group_failure = GroupFailure::kStop;
  options.dead_letter_queue = "defaults-dead";
  // With 1, a lapse buries the job.
  options.retry.max_attempts = static_cast<uint32_t>(client_.random().Between(1, 3));
  Plan(
      [options] {
        return PutQueueOptionsCommand{kDefaultsQueue, options};
      },
      kEpisodeRuns, HasCode(OutcomeCode::kOk));
  client_.Think(kDefaultsStepWithin, [this] { RunFirstStep(); });
}

// --- Episodes.

void DefaultsWorkload::CancelBeforeStart() {
  PlanNewJob(Keyed::kYes, &first_, kEpisodeRuns);
  if (client_.random().Chance(1, 3)) {
    // The key must be free although no Expire may have collected the job yet.
    Plan([] { return PurgeQueueCommand{.queue = kDefaultsQueue, .awaits_leases = true}; },
         kEpisodeRuns, HasCode(OutcomeCode::kOk));
  } else {
    PlanRemoval(&first_);
  }
  PlanEnqueue(Keyed::kNo, kDefaultsJobsMax + 1, "a whole enqueue adds all its jobs or none",
              HasCode(OutcomeCode::kNeverFits));
  PlanNewJob(Keyed::kYes, &second_, "a job that never started frees its key");
  PlanReserve(&second_);
  Plan([this] { return DeleteCommand{{second_}}; }, kEpisodeRuns, HasCode(OutcomeCode::kOk));
  PlanEnqueue(Keyed::kYes, 1, "a job that is done keeps its window", [this](const Outcome& got) {
    return got.code == OutcomeCode::kOk && got.items.at(0).job == second_.job;
  });
}

void DefaultsWorkload::CancelAfterStart() {
  Prng& random = client_.random();
  PlanNewJob(Keyed::kYes, &first_, kEpisodeRuns);
  PlanReserve(&first_);
  const auto cancel = [this, purges = random.Chance(1, 3)]() -> CommandBody {
    if (purges) return PurgeQueueCommand{.queue = kDefaultsQueue, .awaits_leases = true};
    return DeleteJobCommand{{first_.job}, ReservedJobs::kCancel};
  };
  Plan(cancel, kEpisodeRuns, HasCode(OutcomeCode::kOk));
  PlanNewJob(Keyed::kNo, &second_, kEpisodeRuns);
  Plan(
      [this] {
        return ReserveJobCommand{second_.job, Holder(), PatientClient::kLongLease};
      },
      kGroupKept, HasCode(OutcomeCode::kReservedCap));
  if (random.Chance(1, 2)) {
    Plan([this] { return DeleteCommand{.leases = {first_}, .accepts_lapsed = true}; }, kGroupKept,
         HasCode(OutcomeCode::kJobNotFound));
  } else {
    PlanLapse(&first_);
  }
  PlanEnqueue(Keyed::kYes, 1, "a duplicate of a job that was cancelled in its run meets a guard",
              [](const Outcome& got) {
                return got.code == OutcomeCode::kWarningRejected &&
                       got.number.cause() == WarningCause::kDuplicateOfCancelledJob;
              });
  PlanReserve(&second_);
  Plan([this] { return DeleteCommand{{second_}}; }, kEpisodeRuns, HasCode(OutcomeCode::kOk));
}

void DefaultsWorkload::PassKeyOn() {
  PlanNewJob(Keyed::kYes, &first_, kEpisodeRuns);
  PlanReserve(&first_);
  if (client_.random().Chance(1, 3)) PlanLapse(&first_);
  const std::string_view next = Keep(EncodeAddressedJob(
      kDefaultsQueue, Spec(Keyed::kYes),
      {.attributes = {}, .dedup_key = key_, .body = "next page", .group = kDefaultsGroup}));
  const auto complete = [this, next] {
    return CompleteCommand{.held = first_, .follow_ups = {DecodeAddressedJob(next).value()}};
  };
  Plan(complete, "a finished job passes its key to its follow-up", [this](const Outcome& got) {
    second_.job = got.items.back().job;
    return got.code == OutcomeCode::kOk && IsAddedJob(got.items.back());
  });
  PlanEnqueue(Keyed::kYes, 1, "a follow-up holds the key", [this](const Outcome& got) {
    return got.code == OutcomeCode::kOk && got.items.at(0).job == second_.job;
  });
  PlanRemoval(&second_);
}

void DefaultsWorkload::StopGroup() {
  PlanNewJob(Keyed::kNo, &first_, kEpisodeRuns);
  PlanReserve(&first_);
  Plan([this] { return BuryCommand{.leases = {first_}, .priority = {}, .is_exhausted = true}; },
       kEpisodeRuns, HasCode(OutcomeCode::kOk));
  Plan([this] { return KickJobsCommand{.jobs = {first_.job}, .skips_doubles = true}; },
       "a job that stops its group becomes no dead letter", HasCode(OutcomeCode::kOk));
  PlanRemoval(&first_);
}

void DefaultsWorkload::FinishLate() {
  PlanNewJob(Keyed::kNo, &first_, kEpisodeRuns);
  PlanReserve(&first_);
  PlanLapse(&first_);
  const auto finish = [this, completes = client_.random().Chance(1, 2)]() -> CommandBody {
    if (completes) return CompleteCommand{.held = first_};
    return DeleteCommand{.leases = {first_}, .accepts_lapsed = true};
  };
  const uint64_t dice = client_.random().Below(4);
  if (dice == 0) {
    const auto fail = [this] { return ReleaseCommand{{first_}, ReleaseMode::kFail, {}, {}}; };
    Plan(fail, kEpisodeRuns, HasCode(OutcomeCode::kLeaseInvalid));
    Plan(finish, "a worker cannot finish a job that it has failed",
         HasCode(OutcomeCode::kLeaseInvalid));
    return PlanRemoval(&first_);
  }
  if (dice == 1) {
    const auto again = [this] {
      return ReserveJobCommand{first_.job, Holder(), PatientClient::kLongLease};
    };
    Plan(again, kEpisodeRuns, [this](const Outcome& got) {
      if (!got.grants.empty()) second_ = {first_.job, got.grants[0].job.token};
      return !got.grants.empty();
    });
    Plan(finish, "a late worker cannot finish another's job", HasCode(OutcomeCode::kLeaseInvalid));
    Plan([this] { return ReturnUndeliveredCommand{{second_}}; }, kEpisodeRuns,
         HasCode(OutcomeCode::kOk));
  }
  Plan(finish, "finished work counts after its lease has lapsed", HasCode(OutcomeCode::kOk));
}

// --- Steps.

void DefaultsWorkload::Plan(MakeCommand make, const char* rule, Holds holds) {
  steps_.emplace_back([this, make = std::move(make), rule, holds = std::move(holds)] {
    client_.Execute(make(), [this, rule, holds](const Outcome& got) { Check(got, rule, holds); });
  });
}

void DefaultsWorkload::PlanUntil(MakeCommand make, Holds holds) {
  steps_.emplace_back([this, make = std::move(make), holds = std::move(holds)] {
    client_.Execute(make(), [this, holds](const Outcome& got) {
      if (holds(got)) steps_.pop_front();
      client_.Think(kDefaultsStepWithin, [this] { RunFirstStep(); });
    });
  });
}

// No request id remembers a refusal, so only those are planned that a late copy would get too.
void DefaultsWorkload::PlanEnqueue(Keyed keyed, uint32_t jobs, const char* rule, Holds holds) {
  steps_.emplace_back([this, spec = Spec(keyed), jobs, rule, holds = std::move(holds)] {
    EnqueueEncoder command(client_.NewRequest(), kDefaultsQueue, 0);
    for (uint32_t i = 0; i < jobs; ++i) {
      command.Add(spec,
                  {.attributes = {}, .dedup_key = spec.dedup_key, .body = {}, .group = spec.group});
    }
    command.Reject({.is_guarded = true, .is_whole = true});
    client_.Enqueue(kDefaultsQueue, command,
                    [this, rule, holds](const Outcome& got) { Check(got, rule, holds); });
  });
}

void DefaultsWorkload::PlanNewJob(Keyed keyed, LeaseRef* job, const char* rule) {
  PlanEnqueue(keyed, 1, rule, [job](const Outcome& got) {
    if (got.items.empty()) return false;
    *job = {got.items[0].job, LeaseToken()};
    return IsAddedJob(got.items[0]);
  });
}

// A lease that has just lapsed holds the group until the shard has ended it.
void DefaultsWorkload::PlanReserve(LeaseRef* job) {
  PlanUntil(
      [job] {
        return ReserveJobCommand{job->job, Holder(), PatientClient::kLongLease};
      },
      [job](const Outcome& got) {
        if (!got.grants.empty()) job->token = got.grants[0].job.token;
        return !got.grants.empty();
      });
}

void DefaultsWorkload::PlanLapse(const LeaseRef* job) {
  PlanUntil(
      [job] {
        return TouchCommand{{*job}, LogDuration::Micros(1)};
      },
      [](const Outcome& got) { return got.code != OutcomeCode::kOk; });
}

void DefaultsWorkload::PlanRemoval(const LeaseRef* job) {
  Plan([job] { return DeleteJobCommand{{job->job}}; }, kEpisodeRuns, HasCode(OutcomeCode::kOk));
}

void DefaultsWorkload::Check(const Outcome& outcome, const char* rule, const Holds& holds) {
  const std::string what =
      absl::StrCat("a command for job ", first_.job.value(), " or ", second_.job.value(),
                   " has code ", static_cast<int>(outcome.code));
  if (!client_.Expect(holds(outcome), rule, what)) return;
  steps_.pop_front();
  client_.Think(kDefaultsStepWithin, [this] { RunFirstStep(); });
}

void DefaultsWorkload::RunFirstStep() {
  if (steps_.empty()) {
    if (finishing_) return;
    using Self = DefaultsWorkload;
    constexpr void (Self::*kEpisodes[])() = {&Self::CancelBeforeStart, &Self::CancelAfterStart,
                                             &Self::PassKeyOn, &Self::StopGroup, &Self::FinishLate};
    key_ = Keep(absl::StrCat("key-", texts_.size()));
    (this->*kEpisodes[client_.random().Below(std::size(kEpisodes))])();
  }
  steps_.front()();
}

JobSpec DefaultsWorkload::Spec(Keyed keyed) const {
  JobSpec spec;
  spec.group = kDefaultsGroup;
  if (keyed == Keyed::kNo) return spec;
  spec.dedup_key = key_;
  spec.dedup_scope = DedupScope::kNaming;
  return spec;
}

std::string_view DefaultsWorkload::Keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

}  // namespace holdfast::sim
