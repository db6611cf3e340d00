#include "tests/sim/engine/unique_workload.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

constexpr char kUniqueQueue[] = "unique";
constexpr std::string_view kKeys[] = {"a", "b", "c"};
constexpr SimTime kStepWithin{120'000};

}  // namespace

void UniqueWorkload::Continue() {
  if (!finishing_) client_->Think(kStepWithin, [this] { Step(); });
}

void UniqueWorkload::Step() {
  Prng& random = client_->random();
  if (jobs_.empty() || random.Chance(2, 5)) return Enqueue();
  if (random.Chance(7, 8)) {
    return Advance(
        std::next(jobs_.begin(), static_cast<ptrdiff_t>(random.Below(jobs_.size())))->first);
  }
  const auto states = static_cast<uint8_t>(random.Between(1, 0xf));
  std::erase_if(jobs_, [states](const auto& job) {
    return (states >> static_cast<int>(job.second.state) & 1) != 0;
  });
  Require(PurgeQueueCommand{kUniqueQueue, states});
}

void UniqueWorkload::Enqueue() {
  Prng& random = client_->random();
  std::vector<JobSpec> specs(random.Between(1, 3));
  for (JobSpec& spec : specs) {
    spec.dedup_key = kKeys[random.Below(std::size(kKeys))];
    spec.dedup_scope = random.Chance(1, 2) ? DedupScope::kDone : DedupScope::kWaiting;
    if (random.Chance(1, 4)) spec.on_repeat = OnRepeat::kReplace;
    if (random.Chance(1, 4)) spec.delay = PatientClient::kLongLease;
  }
  client_->Enqueue(kUniqueQueue, specs, [this, specs](const Outcome& outcome) {
    for (size_t i = 0; i < specs.size(); ++i) CheckEnqueued(specs[i], outcome.items.at(i));
    Continue();
  });
}

void UniqueWorkload::CheckEnqueued(const JobSpec& spec, const ItemOutcome& item) {
  ++client_->stats().unique_enqueues;
  const auto holder = std::find_if(jobs_.begin(), jobs_.end(), [&spec](const auto& job) {
    return job.second.key == spec.dedup_key;
  });
  const std::string answer = absl::StrCat(
      "key ", std::string(spec.dedup_key), " gave job ", item.job.value(),
      item.deduplicated ? " as a duplicate" : "", item.replaced ? " as a replacement" : "");
  if (holder == jobs_.end() || holder->second.state == JobState::kBuried) {
    if (holder != jobs_.end()) holder->second.displaced_key = std::exchange(holder->second.key, {});
    client_->Expect(item.code == OutcomeCode::kOk && !item.deduplicated && !item.replaced,
                    "a key ends with its job", answer);
  } else if (spec.on_repeat == OnRepeat::kReplace && holder->second.state != JobState::kReserved) {
    client_->Expect(item.replaced && item.job > holder->first, "the latest job wins", answer);
    jobs_.erase(holder);
  } else {
    client_->Expect(
        item.deduplicated && item.job == holder->first && item.state == holder->second.state,
        "a key has one job",
        absl::StrCat(answer, ", but job ", holder->first.value(), " holds it"));
    return;
  }
  const JobState state = spec.delay == LogDuration() ? JobState::kReady : JobState::kDelayed;
  for (auto& [id, job] : jobs_) {
    if (job.key_in_reserve == spec.dedup_key) job.key_in_reserve = {};
  }
  jobs_[item.job] = {spec.dedup_key, spec.dedup_scope, state};
}

void UniqueWorkload::Advance(JobId id) {
  Prng& random = client_->random();
  ModelJob& job = jobs_.at(id);
  const LeaseRefs lease = {{id, job.token}};
  if (random.Chance(1, 8)) {
    jobs_.erase(id);
    Require(DeleteJobCommand{{id}, ReservedJobs::kCancel});
  } else if (job.state == JobState::kBuried) {
    Kick(id);
  } else if (job.state != JobState::kReserved) {
    job.state = JobState::kReserved;
    ++job.attempts;
    if (job.scope == DedupScope::kWaiting) job.key_in_reserve = std::exchange(job.key, {});
    Require(ReserveJobCommand{id, Holder(), PatientClient::kLongLease});
  } else if (random.Chance(1, 3)) {
    job.state = JobState::kReady;
    --job.attempts;
    if (job.scope == DedupScope::kWaiting) job.key = std::exchange(job.key_in_reserve, {});
    Require(ReturnUndeliveredCommand{lease});
  } else if (random.Chance(2, 5)) {
    jobs_.erase(id);
    Require(DeleteCommand{lease});
  } else if (random.Chance(2, 3)) {
    job.state = JobState::kReady;
    ReleaseCommand release;
    release.leases = lease;
    Require(release);
  } else {
    job.state = JobState::kBuried;
    job.key_in_reserve = {};
    if (job.scope != DedupScope::kDone) job.key = {};
    Require(BuryCommand{lease, std::nullopt});
  }
}

void UniqueWorkload::Kick(JobId id) {
  ModelJob& job = jobs_.at(id);
  const std::string_view key = job.displaced_key;
  const auto holder = std::ranges::find_if(jobs_, [key](const auto& other) {
    const bool is_running = other.second.state == JobState::kReserved;
    return !key.empty() &&
           (other.second.key == key || (is_running && other.second.key_in_reserve == key));
  });
  ModelJob* const other = holder == jobs_.end() ? nullptr : &holder->second;
  const bool is_taken = other != nullptr && other->state != JobState::kBuried;
  const KickJobsCommand kick = {.jobs = {id}, .skips_doubles = client_->random().Chance(2, 3)};
  if (kick.skips_doubles && is_taken && other->key == key) {
    return client_->Execute(kick, [this, rival = holder->first](const Outcome& outcome) {
      const ItemOutcome& item = outcome.items.at(0);
      client_->Expect(item.code == OutcomeCode::kWarningRejected && item.job == rival,
                      "a kick doubles no job", absl::StrCat("job ", rival.value(), " has the key"));
      Continue();
    });
  }
  if (!key.empty() && !is_taken) {
    if (other != nullptr) other->displaced_key = std::exchange(other->key, {});
    job.key = std::exchange(job.displaced_key, {});
  }
  job.state = JobState::kReady;
  job.attempts = 0;
  Require(kick);
}

void UniqueWorkload::Require(const CommandBody& command) {
  client_->Execute(command, [this, kind = command.index()](const Outcome& outcome) {
    client_->Expect(outcome.code == OutcomeCode::kOk, "unique jobs are kept",
                    absl::StrCat("command ", kind, " answered ", static_cast<int>(outcome.code)));
    for (const Grant& grant : outcome.grants) {
      ModelJob& job = jobs_.at(grant.job.id);
      job.token = grant.job.token;
      client_->Expect(grant.job.attempts == job.attempts, "only delivered attempts count",
                      absl::StrCat("job ", grant.job.id.value(), " has ", grant.job.attempts,
                                   " attempts instead of ", job.attempts));
    }
    Continue();
  });
}

}  // namespace holdfast::sim
