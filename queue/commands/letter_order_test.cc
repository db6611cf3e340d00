// Runs that fail in random order: their letters leave in order and completely, as the oracle says,
// however little is in memory.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "queue/testing/comparison.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

// Plays on a plain machine, and keeps the commands.
class FailingRuns {
 public:
  explicit FailingRuns(uint64_t seed) : prng_(seed), driver_(MachineDriver::Options()) {
    Run("raise-level 7");
    Run("options q group_runs=1 group_failure=wait retry=2:0s:0s:200 dead_letter_queue=dead");
  }

  void TakeStep() {
    now_ = now_ + LogDuration::Millis(100);
    Run("expire");
    const uint64_t dice = prng_.Below(20);
    if (dice < 4) {
      const uint64_t group = prng_.Below(3);
      groups_[Run(absl::StrCat("enqueue q group=g", group)).items.front().job] = group;
    } else if (dice < 7) {
      for (const Grant& grant : Run("reserve q max=5 lease=3s").grants) {
        leases_.push_back(absl::StrCat(grant.job.id.value(), "/", grant.job.token.value()));
      }
    } else if (dice < 10) {
      SendSomeLetters();
    } else if (!leases_.empty()) {
      const std::string& lease =
          leases_[leases_.size() - 1 - prng_.Below(std::min<size_t>(leases_.size(), 6))];
      if (dice == 10) Run(absl::StrCat("delete ", lease, " ; issued"));
      if (dice == 11) Run(absl::StrCat("release ", lease, " delay=500ms"));
      if (dice > 11) Run(absl::StrCat("release ", lease, " fail"));
    }
  }

  // Lets all jobs fail, and sends their letters.
  void Finish() {
    for (int round = 0; round < 1000 && Jobs() > 0; ++round) {
      Run("reserve q max=100 lease=1s");
      now_ = now_ + LogDuration::Seconds(3);
      Run("expire");
      SendSomeLetters();
    }
    EXPECT_EQ(Jobs(), 0u);
    std::map<uint64_t, LogTime> last_of_group;
    for (const auto& [id, group] : groups_) {
      const LogTime departure = driver_.DepartureOf(id);
      if (departure == LogTime::Never()) continue;
      EXPECT_LT(std::exchange(last_of_group[group], departure), departure) << "job " << id.value();
    }
  }

  const CommandStream& stream() const { return stream_; }

 private:
  Outcome Run(const std::string& line) {
    std::string error;
    const std::optional<Command> command = ParseCommand(line, &error);
    EXPECT_EQ(error, "") << line;
    stream_.push_back({command.value_or(Command()), now_});
    return driver_.Apply(stream_.back().command, now_);
  }

  uint64_t Jobs() {
    uint64_t jobs = 0;
    for (const uint64_t count : driver_.machine().FindQueue("q")->counts) jobs += count;
    return jobs;
  }

  // As a leader whose list is out of date.
  void SendSomeLetters() {
    std::string line = "move q buried letters";
    for (const auto& [id, group] : groups_) {
      Job job;
      const bool waits = driver_.FindJob(id, &job) && job.awaits_outbox;
      if (waits && prng_.Chance(3, 4)) absl::StrAppend(&line, " ", id.value());
    }
    Run(line);
  }

  Prng prng_;
  MachineDriver driver_;
  LogTime now_ = kTestOrigin;
  CommandStream stream_;
  std::map<JobId, uint64_t> groups_;
  std::vector<std::string> leases_;
};

TEST(LetterOrder, HoldsForRunsThatFailInAnyOrder) {
  std::set<std::string_view> rules;
  const auto [first, last] = SeedRange(4);
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    FailingRuns runs(seed);
    for (int step = 0; step < 300; ++step) runs.TakeStep();
    runs.Finish();
    MachineDriver::Options cold;
    cold.seed = seed;
    cold.machine.window_jobs_max = cold.machine.hot_jobs_max = 1 + seed % 3;
    cold.machine.window_jobs_low = 0;
    cold.schedule.drain = cold.schedule.begin_flush = cold.schedule.complete_flush = 1 + seed % 2;
    cold.schedule.restart = 20;
    const std::optional<Difference> difference = CompareWithOracle(runs.stream(), cold, &rules);
    EXPECT_EQ(difference.value_or(Difference()).what, "");
  }
  EXPECT_TRUE(rules.contains("letter waits for its group"));
  EXPECT_TRUE(rules.contains("earlier token ends a lease"));
}

}  // namespace
}  // namespace holdfast
