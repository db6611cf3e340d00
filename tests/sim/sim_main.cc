// The simulator's command line; see docs/internals/testing.md and --help.
//
// Exit status: 0: no violation; 1: a violation; 2: it could not run.

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "CLI/CLI.hpp"
#include "base/logging.h"
#include "base/testing/choose_mutant.h"
#include "tests/sim/child_process.h"
#include "tests/sim/profile.h"
#include "tests/sim/run.h"
#include "tests/sim/scale/hundred_run.h"
#include "tests/sim/scale/lasting_run.h"
#include "tests/sim/scale/placement_run.h"
#include "tests/sim/scale/standby/standby_run.h"
#include "tests/sim/seed_pool.h"
#include "tests/sim/shrink.h"

namespace holdfast::sim {
namespace {

constexpr std::chrono::seconds kShrinkFor{60};

struct Arguments {
  std::string seeds = "1..1000";
  std::string profile = "core";
  std::string mutant;
  unsigned jobs = std::max(1u, std::thread::hardware_concurrency());
  bool shrink = false;
  bool trace = false;
  bool all = false;
};

// A profile of either kind: with a Schedule, or of scale/.
struct Choice {
  std::string name;
  std::string what;
  std::function<RunResult(uint64_t seed, std::FILE* trace)> run;
  std::function<void(uint64_t seed, const Violation&)> shrink = nullptr;
  bool is_in_all = true;
};

void PrintViolation(const std::string& profile, uint64_t seed, const Violation& violation) {
  std::printf("VIOLATION profile=%s seed=%" PRIu64 " rule=\"%s\" %s\n", profile.c_str(), seed,
              violation.rule.c_str(), violation.what.c_str());
  std::fflush(stdout);
}

// Shrinks a failing schedule, prints it, and tells what happens in it.
void ShrinkAndReplay(const Schedule& schedule, const Violation& violation) {
  const auto fails = [&violation](const Schedule& smaller) {
    const RunResult result = RunApart(smaller, nullptr);
    return result.violation.has_value() && result.violation->rule == violation.rule;
  };
  const auto end = std::chrono::steady_clock::now() + kShrinkFor;
  const auto give_up = [end] { return std::chrono::steady_clock::now() > end; };
  const Schedule small = Shrink(schedule, give_up, fails);
  std::printf("shrunk from %zu actions to %zu:\n\n%s\n", schedule.actions.size(),
              small.actions.size(), Describe(small).c_str());
  std::fflush(stdout);
  const RunResult result = RunApart(small, stdout);
  if (result.violation.has_value()) PrintViolation(small.profile, small.seed, *result.violation);
}

void ShrinkAndReplayPlacement(uint64_t seed, const Violation& violation) {
  const scale::Plan plan = scale::DrawPlan(seed);
  const scale::Plan small = scale::Shrink(plan, violation);
  std::printf("shrunk from %zu acts to %zu:\n\n", plan.acts.size(), small.acts.size());
  const RunResult result = RunInChild([&] { return scale::RunPlacement(small, stdout); }, stdout);
  if (result.violation.has_value()) PrintViolation("placement", seed, *result.violation);
}

std::vector<Choice> Choices() {
  std::vector<Choice> choices;
  for (const Profile& profile : Profiles()) {
    const auto run = [&profile](uint64_t seed, std::FILE* trace) {
      const Schedule schedule = DrawSchedule(profile, seed);
      if (trace != nullptr) std::fprintf(trace, "%s\n", Describe(schedule).c_str());
      return Run(schedule, trace);
    };
    const auto shrink = [&profile](uint64_t seed, const Violation& violation) {
      ShrinkAndReplay(DrawSchedule(profile, seed), violation);
    };
    choices.push_back({std::string(profile.name), std::string(profile.what), run, shrink});
  }
  const auto placement = [](uint64_t seed, std::FILE* trace) {
    return scale::RunPlacement(scale::DrawPlan(seed), trace);
  };
  choices.push_back({"placement", "shards move between 5 to 12 nodes, under faults", placement,
                     ShrinkAndReplayPlacement});
  choices.push_back({.name = "lasting",
                     .what = "faults that never heal, beside a healthy majority",
                     .run = scale::RunLasting});
  choices.push_back({.name = "standby",
                     .what = "standbys in another region, switch-overs and the fence",
                     .run = scale::RunStandby});
  const auto hundred = [](uint64_t seed, std::FILE* trace) {
    ChildProcess::BeforeRun(10);
    return scale::RunHundred(seed, trace);
  };
  choices.push_back({.name = "hundred",
                     .what = "100 nodes and 512 shards; slow, so `all` leaves it out",
                     .run = hundred,
                     .is_in_all = false});
  return choices;
}

int RunProfile(const Choice& profile, SeedRange seeds, const Arguments& arguments) {
  const auto begin = std::chrono::steady_clock::now();
  RunStats stats;
  uint64_t hashes = 0;
  std::map<uint64_t, Violation> violations;
  const SeedRun run = [&profile](uint64_t seed) { return profile.run(seed, nullptr); };
  RunSeeds(run, seeds, arguments.jobs, [&](uint64_t seed, const RunResult& result) {
    stats.Add(result.stats);
    hashes += result.hash * (2 * seed + 1);
    if (!result.violation.has_value()) return true;
    violations[seed] = *result.violation;
    PrintViolation(profile.name, seed, *result.violation);
    return arguments.all;
  });
  const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begin;
  std::printf("%s: seeds %" PRIu64 "..%" PRIu64
              ": %zu violations; %s; %.1f runs/s; hash %016" PRIx64 "\n",
              profile.name.c_str(), seeds.first, seeds.last, violations.size(),
              Describe(stats).c_str(), static_cast<double>(stats.runs) / seconds.count(), hashes);
  if (violations.empty()) return 0;
  if (arguments.shrink && profile.shrink) {
    const auto& [seed, violation] = *violations.begin();
    profile.shrink(seed, violation);
  }
  return 1;
}

int TraceOne(const Choice& profile, uint64_t seed) {
  const RunResult result = RunInChild([&] { return profile.run(seed, stdout); }, stdout);
  if (!result.violation.has_value()) return 0;
  PrintViolation(profile.name, seed, *result.violation);
  return 1;
}

std::string ProfileHelp() {
  std::string text = "all, or one of:";
  for (const Choice& profile : Choices()) {
    text += "\n  " + profile.name + ": " + profile.what;
  }
  return text;
}

int Main(int argc, char** argv) {
  Arguments arguments;
  CLI::App app("Runs simulated clusters under faults and judges them.");
  app.add_option("--seeds", arguments.seeds, "N or A..B");
  app.add_option("--profile", arguments.profile, ProfileHelp());
  app.add_option("--jobs", arguments.jobs, "processes at a time")->check(CLI::Range(1, 256));
  app.add_option("--mutant", arguments.mutant, "a known defect (built with --define=mutants=on)");
  app.add_flag("--shrink", arguments.shrink, "shorten the first failing schedule and replay it");
  app.add_flag("--trace", arguments.trace, "tell everything of the first seed, and run it only");
  app.add_flag("--all", arguments.all, "go on after a violation");
  CLI11_PARSE(app, argc, argv);

  SeedRange seeds;
  if (!ParseSeeds(arguments.seeds.c_str(), &seeds)) {
    std::cerr << "--seeds: " << arguments.seeds << ": not N or A..B\n";
    return 2;
  }
  if (!ChooseMutant(arguments.mutant)) return 2;
  int status = 0;
  bool found = false;
  for (const Choice& profile : Choices()) {
    if (arguments.profile == "all" ? !profile.is_in_all : arguments.profile != profile.name)
      continue;
    found = true;
    status = std::max(status, arguments.trace ? TraceOne(profile, seeds.first)
                                              : RunProfile(profile, seeds, arguments));
  }
  if (!found) {
    std::cerr << "--profile: " << arguments.profile << ": there is none of that name\n";
    return 2;
  }
  return status;
}

}  // namespace
}  // namespace holdfast::sim

int main(int argc, char** argv) {
  // The workloads cause warnings on purpose.
  holdfast::SetUpLogging("error", holdfast::LogStyle::kText);
  return holdfast::sim::Main(argc, argv);
}
