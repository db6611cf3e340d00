#include "tests/sim/engine/naming_workload.h"

#include <cstddef>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/naming_keys.h"
#include "queue/model/option_table.h"

namespace holdfast::sim {
namespace {

constexpr char kNamingQueue[] = "naming";
constexpr char kNamingKey[] = "name";
constexpr SimTime kNamingStepWithin{200'000};

}  // namespace

NamingWorkload::NamingWorkload(uint64_t seed, PatientClient::Surroundings around)
    : client_(seed, std::move(around)) {
  client_.Think(kNamingStepWithin, [this] {
    QueueOptions options;
    options.dedup_window = kDedupWindowMax;
    Require(PutQueueOptionsCommand{kNamingQueue, options, kFieldDedupWindow});
  });
}

void NamingWorkload::Step() {
  Prng& random = client_.random();
  if (jobs_.empty() || (jobs_.size() <= kAliasesMax && random.Chance(2, 5))) return Enqueue();
  if (random.Chance(1, 3)) {
    std::erase_if(jobs_, [](const auto& job) { return job.second == JobState::kBuried; });
    window_of_ = JobId();
    return Require(PurgeQueueCommand{kNamingQueue, 1 << static_cast<int>(JobState::kBuried), true});
  }
  const JobId id =
      std::next(jobs_.begin(), static_cast<ptrdiff_t>(random.Below(jobs_.size())))->first;
  if (jobs_[id] == JobState::kReserved || random.Chance(1, 2)) {
    if (id == window_of_ && jobs_[id] != JobState::kReserved) window_of_ = JobId();
    jobs_.erase(id);
    return Require(DeleteJobCommand{{id}, ReservedJobs::kCancel});
  }
  jobs_[id] = JobState::kReserved;
  Require(ReserveJobCommand{id, Holder(), PatientClient::kLongLease});
}

void NamingWorkload::Enqueue() {
  JobSpec spec;
  spec.dedup_key = kNamingKey;
  spec.dedup_scope = DedupScope::kNaming;
  spec.buried = client_.random().Chance(1, 5);
  if (client_.random().Chance(1, 2)) spec.on_repeat = OnRepeat::kReplace;
  client_.Enqueue(kNamingQueue, {spec}, [this, spec](const Outcome& outcome) {
    CheckEnqueued(spec, outcome.items.at(0));
    CheckName();
  });
}

void NamingWorkload::CheckEnqueued(const JobSpec& spec, const ItemOutcome& item) {
  const bool keeps = spec.on_repeat == OnRepeat::kKeep;
  const auto answer =
      absl::StrCat("got job ", item.job.value(), item.deduplicated ? " as a duplicate" : "",
                   item.replaced ? " as a replacement" : "");
  if (keeps && window_of_ != JobId()) {
    client_.Expect(item.deduplicated && item.job == window_of_, "a window drops duplicates",
                   answer);
    return;
  }
  const bool replaces = !keeps && !jobs_.empty() && jobs_.rbegin()->second == JobState::kReady;
  client_.Expect(item.code == OutcomeCode::kOk && !item.deduplicated, "the newest data is kept",
                 answer);
  client_.Expect(item.replaced == replaces, "a replace finds the waiting job", answer);
  if (replaces) jobs_.erase(std::prev(jobs_.end()));
  jobs_[item.job] = spec.buried ? JobState::kBuried : JobState::kReady;
  window_of_ = item.job;
}

void NamingWorkload::Require(const CommandBody& command) {
  client_.Execute(command, [this, kind = command.index()](const Outcome& outcome) {
    client_.Expect(outcome.code == OutcomeCode::kOk, "named jobs are kept",
                   absl::StrCat("command ", kind, " answered ", static_cast<int>(outcome.code)));
    CheckName();
  });
}

void NamingWorkload::CheckName() {
  client_.Ask(
      JobKeyQuery{.queue = kNamingQueue, .dedup_key = kNamingKey}, [this](const JobResult& result) {
        const JobId found = result.jobs.empty() ? JobId() : result.jobs.front().job.id;
        const JobId newest = jobs_.empty() ? JobId() : jobs_.rbegin()->first;
        client_.Expect(found == newest, "a key names its newest job",
                       absl::StrCat("found job ", found.value(), " instead of ", newest.value()));
        if (!finishing_) client_.Think(kNamingStepWithin, [this] { Step(); });
      });
}

}  // namespace holdfast::sim
