#include "queue/testing/comparison.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <set>

#include "base/check.h"
#include "queue/history_queries.h"
#include "queue/model/history.h"
#include "queue/model/workflow.h"
#include "queue/push_queries.h"
#include "queue/tables/catalog.h"
#include "queue/tables/schedule_table.h"
#include "queue/testing/history_text.h"
#include "queue/testing/oracle.h"
#include "queue/testing/text.h"
#include "queue/testing/travel_state.h"

namespace holdfast {
namespace {

constexpr int kExpiresMax = 1'000'000;
// A reserve that meets no more than so many due jobs, and no garbage, ends them all on its way.
constexpr uint64_t kDueMax = 8;
constexpr size_t kCompleteChecksEvery = 40;
constexpr size_t kGroupChecksEvery = 5;
constexpr size_t kTravelChecksEvery = 7;
constexpr size_t kHistoryChecksEvery = 17;
constexpr uint32_t kExpireAllAtOnce = 10'000;
constexpr int kShrinkTriesMax = 600;

char run_name[256];

void PrintRunName(int) {
  if (write(STDERR_FILENO, run_name, std::strlen(run_name)) < 0) _exit(1);
}

std::string Both(const std::string& what, const std::string& oracle, const std::string& machine) {
  if (oracle == machine) return "";
  return what + "\n--- oracle\n" + oracle + "\n--- machine\n" + machine + "\n";
}

std::string Join(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += word + " ";
  return text;
}

// One machine and one oracle in step.
class OraclePair {
 public:
  explicit OraclePair(const MachineDriver::Options& options)
      : driver_(options), oracle_(options.machine.shard, options.machine.shards) {}

  const std::set<std::string_view>& used_rules() const { return oracle_.used_rules(); }

  // Empty if they agree. The oracle applies a new retention or delay at once. The machine agrees in
  // the middle of a pass for one retention, but otherwise only between passes.
  std::string Step(const TimedCommand& timed) {
    const auto* const configure = std::get_if<ConfigureQueueCommand>(&timed.command.body);
    const bool delays = configure != nullptr && configure->delay_change.has_value();
    const bool retimes =
        delays || (configure != nullptr && (configure->retimes_ttl || configure->extends_ttl));
    const TimedCommand expire = {{{}, ExpireCommand{.max = 3}}, timed.now};
    // The pass and the cancel of a batch race for the members, and either may end them.
    const bool races =
        is_retiming_ && (std::holds_alternative<CancelBatchCommand>(timed.command.body) ||
                         std::holds_alternative<FinishBatchCommand>(timed.command.body));
    // It also races with the end of a batch, which the records of its jobs name until then.
    const LogTime before = std::exchange(last_now_, timed.now);
    const bool ends_first = is_retiming_ && oracle_.ExpireOrderShows(timed.now);
    std::string wrong = ends_first ? StepOnce({expire.command, before}) : "";
    if (wrong.empty() && (retimes || races)) wrong = StepOnce(expire);
    if (wrong.empty()) wrong = StepOnce(timed);
    is_retiming_ |= retimes;
    return wrong.empty() && delays ? StepOnce(expire) : wrong;
  }

 private:
  std::string StepOnce(TimedCommand timed) {
    auto* const expire = std::get_if<ExpireCommand>(&timed.command.body);
    if (expire != nullptr && oracle_.ExpireOrderShows(timed.now)) expire->max = kExpireAllAtOnce;
    // The oracle releases pending jobs first.
    const auto times_out = [&timed](const auto& entry) {
      return IsPending(entry.second) && PendingUntil(entry.second) <= timed.now;
    };
    if (expire != nullptr && std::ranges::any_of(oracle_.jobs(), times_out)) {
      expire->order = DueOrder::kOldestFirst;
    }
    const auto* reserve = std::get_if<ReserveCommand>(&timed.command.body);
    if (reserve != nullptr && MustExpireBefore(*reserve, timed.now)) {
      const std::string wrong = StepOnce({{{}, ExpireCommand{}}, timed.now});
      if (!wrong.empty()) return wrong;
    }
    Oracle::Report report;
    report.departure_of = [this](JobId id) { return driver_.DepartureOf(id); };
    report.is_history = [this](QueueId id) {
      const QueueRecord* const queue = driver_.machine().FindQueue(id);
      return queue != nullptr && IsHistory(*queue);
    };
    report.has_lane = [this](QueueId id) { return driver_.machine().FindQueue(id) != nullptr; };
    report.is_set_aside = [this](JobId id) {
      Job job;
      return driver_.FindJob(id, &job) && IsSetAside(job);
    };
    report.is_given_up = [this](JobId id) {
      Job job;
      return !driver_.FindJob(id, &job) || job.state == JobState::kBuried;
    };
    report.has_row = [this](JobId id) { return driver_.HasRow(id); };
    report.has_queue = [this](std::string_view name) {
      return driver_.machine().FindQueue(name) != nullptr;
    };
    report.place_of = [this](JobId id) -> uint64_t {
      Job job;
      return driver_.FindJob(id, &job) && IsAtBack(job) ? PlaceOf(job) : 0;
    };
    report.queues_with_groups = QueuesWithGroups();
    const Outcome& outcome = report.outcome = driver_.Apply(timed.command, timed.now);
    if (expire != nullptr) {
      const std::string wrong = ExpireAll(timed, outcome);
      is_retiming_ = false;
      report.queues_with_groups = QueuesWithGroups();
      oracle_.Apply(timed.command, timed.now, &report);
      if (!oracle_.broken_rule().empty()) return oracle_.broken_rule();
      return wrong.empty() ? CompareAll(timed.now) : wrong;
    }
    const Outcome expected = oracle_.Apply(timed.command, timed.now, &report);
    if (!oracle_.broken_rule().empty()) return oracle_.broken_rule();
    const std::string wrong =
        Both("outcome", OutcomeText(timed.command.body, expected, Detail::kFull),
             OutcomeText(timed.command.body, outcome, Detail::kFull));
    // Under a new delay, the machine wakes the queue only at the end of its pass.
    const auto* const configure = std::get_if<ConfigureQueueCommand>(&timed.command.body);
    if (configure != nullptr && configure->delay_change.has_value()) oracle_.TakeWakeups();
    return wrong.empty() ? CompareWakeups() : wrong;
  }

  std::set<std::string, std::less<>> QueuesWithGroups() const {
    std::set<std::string, std::less<>> names;
    for (const std::string& name : driver_.machine().ListQueues("", 1'000'000)) {
      if (!driver_.machine().FindQueue(name)->groups.empty()) names.insert(name);
    }
    return names;
  }

  // A reserve ends nothing that is due in a queue with groups. Their wakes and reviews may remain.
  // If it sends jobs to the back, their order would show before the oracle can adopt it.
  bool MustExpireBefore(const ReserveCommand& reserve, LogTime now) const {
    const auto with_groups = QueuesWithGroups();
    const bool has_groups =
        std::any_of(reserve.queues.begin(), reserve.queues.end(),
                    [&](std::string_view name) { return with_groups.contains(name); });
    const bool sends_back = std::ranges::any_of(reserve.queues, [this](std::string_view name) {
      const QueueRecord* const queue = driver_.machine().FindQueue(name);
      return queue != nullptr && queue->options.back_after_attempts != 0;
    });
    return oracle_.DueFor(reserve, now) > (has_groups   ? 0
                                           : sends_back ? 1
                                                        : kDueMax) ||
           driver_.machine().HasGarbage();
  }

  std::string ExpireAll(const TimedCommand& timed, Outcome outcome) {
    const uint32_t max = std::get<ExpireCommand>(timed.command.body).max;
    for (int i = 0; i < kExpiresMax; ++i) {
      if (outcome.code != OutcomeCode::kOk) return "expire is refused";
      if (outcome.number.jobs() > max) return "expire did more than its max";
      if (!outcome.more) return "";
      outcome = driver_.Apply(timed.command, timed.now);
    }
    return "expire never ends";
  }

  std::string CompareWakeups() {
    const std::set<std::string> woken = driver_.TakeWakeups();
    for (const std::string& name : oracle_.TakeWakeups()) {
      if (woken.count(name) == 0) return "queue " + name + " is not woken";
    }
    return "";
  }

  std::string CompareAll(LogTime now) {
    const Machine& machine = driver_.machine();
    std::string wrong = CompareWakeups();
    if (wrong.empty()) {
      wrong = Both("ended leases", EndedLeasesText(oracle_.TakeEndedLeases()),
                   EndedLeasesText(driver_.TakeEndedLeases()));
    }
    if (wrong.empty()) {
      wrong = Both("news", NewsText(oracle_.TakeNews()), NewsText(driver_.TakeJobNews()));
    }
    if (wrong.empty()) {
      wrong = Both("queues", Join(oracle_.QueueNames()), Join(machine.ListQueues("", 1'000'000)));
    }
    if (wrong.empty()) wrong = CompareQueues();
    if (wrong.empty()) wrong = CompareTotals();
    if (!wrong.empty()) return wrong;
    if (machine.schedules().by_name() != oracle_.schedules()) return "schedules differ";
    if (machine.catalog().rows() != oracle_.catalog()) return "catalogs differ";
    if (machine.HasGarbage()) return "garbage is left although expire said that no more is due";
    if (machine.NextDeadline() <= now) return "NextDeadline is not after a complete expire";
    if (machine.NextDeadline() > oracle_.NextJobDeadline()) {
      return "NextDeadline is late: " + TimeText(machine.NextDeadline()) + " instead of " +
             TimeText(oracle_.NextJobDeadline());
    }
    if (++complete_expires_ % kGroupChecksEvery == 0) wrong = CompareGroups(now);
    if (wrong.empty() && complete_expires_ % kTravelChecksEvery == 0) wrong = CompareTravels();
    if (wrong.empty() && complete_expires_ % kHistoryChecksEvery == 0) wrong = CompareHistories();
    return wrong.empty() && complete_expires_ % kCompleteChecksEvery == 0 ? CompareJobs() : wrong;
  }

  std::string CompareTravels() {
    if (driver_.machine().level() < kLevelOfOutbox) return "";
    driver_.Drain();
    const auto text = [](const TravelState& state) {
      return OutboxStateText(state, Detail::kFull) + BatchesText(state);
    };
    std::string wrong = Both("travels", text(oracle_.travel()), text(driver_.store().Travels()));
    for (const auto& [id, entry] : oracle_.travel().entries) {
      if (wrong.empty()) wrong = CompareFailures(id);
    }
    return wrong;
  }

  std::string CompareHistories() {
    if (driver_.machine().level() < kLevelOfHistory) return "";
    const auto text = [](const HistoryState& state) {
      return RecordsText(state, Detail::kFull) + NotesText(state.notes);
    };
    const HistoryState state = driver_.Histories();
    std::string wrong = Both("histories", text(oracle_.history()), text(state));
    if (wrong.empty() && state.steps != oracle_.history().steps) {
      wrong = Both("steps", StepsText(oracle_.history()), StepsText(state));
    }
    for (const auto& [queue, records] : oracle_.history().records) {
      for (const auto& [id, record] : records) {
        if (wrong.empty()) wrong = CompareFailures(id);
      }
    }
    return wrong;
  }

  std::string CompareFailures(JobId id) {
    return Both("failures of job " + std::to_string(id.value()), FailuresText(oracle_.Failures(id)),
                FailuresText(driver_.store().Failures(id)));
  }

  std::string CompareGroups(LogTime now) {
    using Counts = std::array<uint64_t, kJobStates>;
    std::map<std::pair<QueueId, GroupId>, Counts> expected;
    for (const auto& [id, job] : oracle_.jobs()) {
      if (HasGroup(job)) ++expected[{job.queue, job.group}][static_cast<size_t>(job.state)];
    }
    if (expected.empty() && QueuesWithGroups().empty()) return "";
    driver_.Drain();
    for (const auto& [stored_id, group] : driver_.store().Groups()) {
      const GroupModel* model = oracle_.FindGroups(group.queue);
      const GroupId id = oracle_.GroupNamed(group.name);
      const std::string who = "group " + group.name;
      if (model == nullptr || driver_.machine().FindQueue(group.queue) == nullptr) {
        return who + " has outlived its queue";
      }
      if (group.state.counts != expected[{group.queue, id}]) return who + " has other counts";
      expected.erase({group.queue, id});
      if (*group.state.overrides != model->OverridesOf(id)) return who + " has other overrides";
      if (model->HasTurn(id) && !group.places.has_turn()) return who + " has no turn";
      if (model->IsIdleSince(id, now + LogDuration::Seconds(-1))) return who + " has not ended";
    }
    return expected.empty() ? "" : "a group is missing";
  }

  std::string CompareQueues() {
    std::set<QueueId> pushing;
    for (const std::string& name : oracle_.QueueNames()) {
      QueueRecord expected;
      CHECK(oracle_.FindQueue(name, &expected));
      const QueueRecord* queue = driver_.machine().FindQueue(name);
      if (queue == nullptr) return "queue " + name + " is missing";
      const std::string wrong = Both("queue", QueueText(expected), QueueText(*queue));
      if (!wrong.empty()) return wrong;
      const GroupModel* const groups = oracle_.FindGroups(expected.id);
      if (queue->groups->overridden != (groups ? groups->Overridden() : OverrideTotals())) {
        return name + " has other totals of overrides";
      }
      if (RevisionOf(expected) != RevisionOf(*queue)) return name + " has another revision";
      if (driver_.machine().FindQueue(queue->id) != queue) return "queue by id is another";
      if (expected.push != nullptr) pushing.insert(expected.id);
      const QueueRecord* const history = HistoryQueries(driver_.machine()).FindHistory(name);
      if ((history != nullptr) != oracle_.history().records.contains(name) ||
          (history != nullptr && TotalsOfHistory(*history) != oracle_.TotalsOfRecords(name))) {
        return "the history of " + name + " has other totals\n" + CompareHistories();
      }
    }
    const bool is_same = std::ranges::equal(pushing, PushQueries(driver_.machine()).queues());
    return is_same ? "" : "the push queues differ";
  }

  std::string CompareTotals() {
    const Machine::Totals totals = driver_.machine().totals();
    uint64_t counts[kJobStates] = {};
    for (const auto& [id, job] : oracle_.jobs()) ++counts[static_cast<int>(job.state)];
    for (int state = 0; state < kJobStates; ++state) {
      if (counts[state] != totals.jobs_by_state[state]) return "totals of jobs differ";
    }
    if (totals.queues != oracle_.QueueNames().size()) return "total of queues differs";
    if (totals.garbage_jobs != 0) return "garbage jobs are left";
    uint64_t finished = 0;
    for (const auto& [queue, records] : oracle_.history().records) finished += records.size();
    if (totals.finished_jobs != finished) return "total of finished jobs differs";
    const Outbox::Load load = oracle_.LoadOf({});
    if (totals.entries != load.jobs || totals.entry_bytes != load.bytes ||
        totals.outbox_traffic != oracle_.travel().outbox.traffic) {
      return "totals of the outbox differ\n" + CompareTravels();
    }
    const auto sizes = [](uint64_t requests, uint64_t sessions) {
      return std::to_string(requests) + " requests " + std::to_string(sessions) + " sessions";
    };
    return Both("totals", sizes(oracle_.requests(), oracle_.sessions()),
                sizes(totals.requests, totals.sessions));
  }

  std::string CompareJobs() {
    for (const std::string& name : oracle_.QueueNames()) {
      const QueueId id = driver_.machine().FindQueue(name)->id;
      for (int state = 0; state < kJobStates; ++state) {
        std::string texts[2];
        for (const Job& job : oracle_.Range(id, static_cast<JobState>(state))) {
          texts[0] += JobText(job, Detail::kFull) + "\n";
        }
        for (const Job& job : driver_.Range(id, static_cast<JobState>(state))) {
          texts[1] += JobText(job, Detail::kFull) + "\n";
        }
        const std::string wrong = Both("jobs of " + name, texts[0], texts[1]);
        if (!wrong.empty()) return wrong;
      }
    }
    for (const auto& [id, job] : oracle_.jobs()) {
      Job found;
      if (!driver_.FindJob(id, &found)) return "job " + std::to_string(id.value()) + " is lost";
      const LeaseToken latest(found.token.value() - found.undelivered);
      if (oracle_.LapsedTokenOf(job) != (IsLapsedLease(found, latest) ? latest : LeaseToken())) {
        return "job " + std::to_string(id.value()) + " has another lapsed lease";
      }
      driver_.Drain();
      const std::string wrong = CompareFailures(id);
      if (!wrong.empty()) return wrong;
    }
    return "";
  }

  MachineDriver driver_;
  Oracle oracle_;
  LogTime last_now_;
  bool is_retiming_ = false;  // a pass may have begun since the last expire
  size_t complete_expires_ = 0;
};

}  // namespace

std::optional<Difference> CompareWithOracle(const CommandStream& stream,
                                            const MachineDriver::Options& options,
                                            std::set<std::string_view>* rules) {
  OraclePair pair(options);
  for (size_t i = 0; i < stream.size(); ++i) {
    std::string wrong = pair.Step(stream[i]);
    if (!wrong.empty()) return Difference{i, std::move(wrong)};
  }
  if (rules != nullptr) rules->insert(pair.used_rules().begin(), pair.used_rules().end());
  return std::nullopt;
}

std::optional<Difference> CompareMachines(const CommandStream& stream,
                                          const std::vector<MachineDriver::Options>& options) {
  std::vector<std::unique_ptr<MachineDriver>> drivers;
  for (const MachineDriver::Options& one : options) {
    drivers.push_back(std::make_unique<MachineDriver>(one));
  }
  for (size_t i = 0; i < stream.size(); ++i) {
    std::string yardstick;
    uint64_t hash = 0;
    for (size_t n = 0; n < drivers.size(); ++n) {
      const Outcome outcome = drivers[n]->Apply(stream[i].command, stream[i].now);
      const std::string text = OutcomeText(stream[i].command.body, outcome, Detail::kFull) +
                               "\ncount " + outcome.number.Text() + "\n" +
                               EndedLeasesText(drivers[n]->TakeEndedLeases()) +
                               NewsText(drivers[n]->TakeJobNews());
      if (n == 0) {
        yardstick = text;
        hash = drivers[n]->machine().StateHash();
        continue;
      }
      const std::string variant = "variant " + std::to_string(n) + " (as machine) ";
      if (text != yardstick) return Difference{i, Both(variant + "answers", yardstick, text)};
      if (drivers[n]->machine().StateHash() != hash) return Difference{i, variant + "hashes"};
    }
  }
  return std::nullopt;
}

bool DiffersInChild(const CommandStream& stream,
                    const std::function<bool(const CommandStream&)>& differs) {
  std::fflush(nullptr);
  const pid_t child = fork();
  CHECK_GE(child, 0);
  if (child == 0) {
    const int quiet = open("/dev/null", O_WRONLY);
    if (quiet >= 0) dup2(quiet, STDERR_FILENO);
    std::signal(SIGABRT, SIG_DFL);
    _exit(differs(stream) ? 1 : 0);
  }
  int status = 0;
  CHECK_EQ(waitpid(child, &status, 0), child);
  return !WIFEXITED(status) || WEXITSTATUS(status) != 0;
}

CommandStream Shrink(CommandStream stream,
                     const std::function<bool(const CommandStream&)>& differs) {
  // First the shortest prefix, by bisection; then without this chunk or that one.
  size_t low = 0;
  size_t high = stream.size();
  while (low + 1 < high) {
    const size_t middle = (low + high) / 2;
    const CommandStream prefix(stream.begin(),
                               stream.begin() + static_cast<std::ptrdiff_t>(middle));
    (DiffersInChild(prefix, differs) ? high : low) = middle;
  }
  stream.resize(high);
  // At a lower level, the stream could differ only because no log may hold its commands.
  const auto may_go = [](const TimedCommand& timed) {
    return !std::holds_alternative<RaiseLevelCommand>(timed.command.body);
  };
  int tries = kShrinkTriesMax;
  for (size_t chunk = std::max<size_t>(stream.size() / 2, 1); chunk >= 1; chunk /= 2) {
    for (size_t at = 0; at + chunk <= stream.size() && tries > 0; --tries) {
      CommandStream shorter = stream;
      const auto begin = shorter.begin() + static_cast<std::ptrdiff_t>(at);
      const auto end = begin + static_cast<std::ptrdiff_t>(chunk);
      shorter.erase(std::remove_if(begin, end, may_go), end);
      if (shorter.size() < stream.size() && DiffersInChild(shorter, differs)) {
        stream = std::move(shorter);
      } else {
        at += chunk;
      }
    }
  }
  return stream;
}

void NameRun(const std::string& name) {
  std::snprintf(run_name, sizeof(run_name), "(in %s)\n", name.c_str());
  std::signal(SIGABRT, PrintRunName);
}

}  // namespace holdfast
