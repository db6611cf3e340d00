// Random commands on the machine and on an obviously right model: equal in every answer.
//
// HOLDFAST_SEEDS=A..B chooses the seeds. What differs is printed with its seed (a CHECK that ends
// the process too); with HOLDFAST_SHRINK=1 also a shortened stream, as a script.

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "queue/testing/comparison.h"
#include "queue/testing/random_commands.h"

namespace holdfast {
namespace {

constexpr uint64_t kSeeds = 28;  // workflows from 16 on, and pending jobs from 24 on
constexpr size_t kCommands = 2000;

// The streams must reach each of these (Oracle::used_rules).
constexpr const char* kRareRules[] = {
    "awaited row wakes its job",
    "batch waits for cancelled job",
    "bulk kick skips a double",
    "bulk kick skips a sleeper",
    "bulk kick stops at a parent",
    "cancel ends a child",
    "cancel reaches failed member",
    "cancel spares an adopted job",
    "cancel waits by default",
    "cancel waits for a running child",
    "cancelled job is settled",
    "cancelled job loses its lease",
    "child expires",
    "child fails",
    "child inherits steps",
    "child is finished by its id",
    "child is purged",
    "child is there already",
    "child stays buried",
    "child would deadlock",
    "cleanup is added",
    "completion has missed a row",
    "copy of a job does not get its key",
    "delay is retimed",
    "duplicate is adopted",
    "duplicate is in another batch",
    "duplicate of a cancelled job is buried",
    "duplicate of an unfinished job fails its batch",
    "earlier job keeps its name",
    "edit",
    "ended parent goes on to its own",
    "ended root is released",
    "follow-up gets its job's key",
    "full group rejects a job",
    "guard stops a delay beyond the ttl",
    "guard stops a duplicate of a cancelled job",
    "guard stops a job without a group",
    "guard stops a whole enqueue",
    "job arrives in a full group",
    "job goes to the back",
    "job goes to the back of its group",
    "job is restored again",
    "job is set aside",
    "job of a workflow is not moved",
    "job restarts",
    "job that never started frees its key",
    "job that was set aside is leased",
    "job that would expire first arrives buried",
    "kick would double a job",
    "kicked job takes a buried job's key",
    "kicked member is pending again",
    "kicked member stays failed",
    "kicked parent suspends again",
    "lapsed lease counts",
    "lapsed lease outlasts a hand-out",
    "last descendant has stopped",
    "last result wakes its parent",
    "letter stops waiting",
    "letter waits",
    "letter waits in line",
    "message is stored",
    "message starts its job",
    "outbox entry is discarded",
    "outbox entry names its predecessor",
    "override would break the order",
    "overrides reach their limit",
    "oversized job arrives buried",
    "own follow-up passes",
    "parent cancels a child",
    "parent is purged",
    "pause outlasts the holds",
    "pending job times out",
    "purge waits for a lease",
    "record lists a follow-up",
    "release backs off",
    "released job goes behind its group",
    "released job is a duplicate",
    "released job replaces another",
    "replace after the window",
    "replaced member leaves the total",
    "request id is reused",
    "reserve buries a deferred letter",
    "restored job leaves its key to another",
    "restored job shares a name",
    "result is dropped",
    "result is kept for the parent",
    "result is lost",
    "result is only stored",
    "resumed group wakes its queue",
    "retry arrives",
    "root with a cleanup fails",
    "stale wait goes on",
    "steps have too many bytes",
    "steps have too many rows",
    "stopped group keeps its job",
    "successor gets messages",
    "suspension is stale",
    "suspension waits for room",
    "ttl is extended",
    "ttl is retimed",
    "turn beats age",
    "waiting job outlasts its window",
    "waiting letter is sent",
    "weight fills the request table",
    "whole enqueue has no room",
    "whole enqueue never fits",
    "worker disowns its lapsed lease",
    "worker marks its last attempt",
    "workflow is too deep",
};

// Machines of every shape: all hot, or hardly anything, with whatever a shard may do to them.
MachineDriver::Options DriverOptions(uint64_t seed) {
  Prng prng(seed);
  MachineDriver::Options options;
  options.machine = ShardOfStream(seed);
  options.seed = seed;
  if (prng.Chance(1, 3)) return options;
  options.machine.window_jobs_max = prng.Between(1, 20);
  options.machine.window_jobs_low = prng.Below(options.machine.window_jobs_max + 1);
  options.machine.hot_jobs_max = prng.Between(1, 100);
  options.schedule.drain = 1 + static_cast<uint32_t>(prng.Below(3));
  options.schedule.begin_flush = 1 + static_cast<uint32_t>(prng.Below(20));
  options.schedule.complete_flush = 1 + static_cast<uint32_t>(prng.Below(10));
  options.schedule.refill_ask = static_cast<uint32_t>(prng.Below(5));
  options.schedule.restart = prng.Chance(1, 2) ? 200 : 0;
  return options;
}

void CheckSeed(uint64_t seed, Expiring expiring, std::set<std::string_view>* rules = nullptr) {
  const std::string name = std::string("HOLDFAST_SEEDS=") + std::to_string(seed) +
                           (expiring == Expiring::kLazily ? " lazily" : " promptly");
  NameRun(name);
  const CommandStream stream = RandomStream(seed, kCommands, expiring);
  const MachineDriver::Options options = DriverOptions(seed);
  const auto differs = [&options](const CommandStream& part) {
    return CompareWithOracle(part, options).has_value();
  };
  if (std::getenv("HOLDFAST_SHRINK") != nullptr && DiffersInChild(stream, differs)) {
    const CommandStream small = Shrink(stream, differs);
    ADD_FAILURE() << name << "\n" << StreamText(small);
    // Says what differs, or ends the process as it did in the child.
    FAIL() << CompareWithOracle(small, options)->what;
  }
  const std::optional<Difference> difference = CompareWithOracle(stream, options, rules);
  if (difference.has_value()) {
    const auto end = stream.begin() + static_cast<ptrdiff_t>(difference->at) + 1;
    const CommandStream last(end - std::min<ptrdiff_t>(end - stream.begin(), 20), end);
    FAIL() << name << ": command " << difference->at << ", the last of these:\n"
           << StreamText(last) << difference->what << "(HOLDFAST_SHRINK=1 shortens the stream)";
  }
}

TEST(Machine, AnswersAsTheOracleWhenTimePassesPromptly) {
  const auto [first, last] = SeedRange(kSeeds);
  std::set<std::string_view> rules;
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    CheckSeed(seed, Expiring::kPromptly, &rules);
  }
  if (HasFailure() || first != 1 || last < kSeeds) return;
  for (const char* rule : kRareRules) EXPECT_TRUE(rules.contains(rule)) << "never used: " << rule;
}

TEST(Machine, AnswersAsTheOracleWhenTimePassesLazily) {
  const auto [first, last] = SeedRange(kSeeds);
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    CheckSeed(seed, Expiring::kLazily);
  }
}

}  // namespace
}  // namespace holdfast
