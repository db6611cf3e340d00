#include "tests/sim/engine/tick_workload.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/schedule/tick_plan.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kWatchWithin{400'000};
constexpr SimTime kCatchUpWithin{20'000};

LogTime TickOf(const JobView& job) {
  const auto payload = DecodePayload(job.payload.bytes);
  CHECK(payload.ok() && payload->attributes.back().name == kTickAttribute);
  absl::Time time;
  CHECK(absl::ParseTime(absl::RFC3339_full, std::string(payload->attributes.back().value), &time,
                        nullptr));
  return LogTime::FromMicros(static_cast<uint64_t>(absl::ToUnixMicros(time)));
}

}  // namespace

TickWorkload::TickWorkload(PatientClient* client) : client_(client) {
  // Both times are below the API's minimum, so that a run of a few seconds has outages.
  Prng& random = client_->random();
  spec_.every = LogDuration::Millis(static_cast<int64_t>(random.Between(100, 300)));
  spec_.outage.grace = LogDuration::Millis(static_cast<int64_t>(random.Between(100, 500)));
  spec_.outage.missed = static_cast<MissedTicks>(random.Below(3));
  spec_.no_overlap = random.Chance(1, 8);
  encoded_ = EncodeScheduleSpec(spec_);
  // A job tells the log time. Before the first entry, a query could only estimate it.
  JobSpec probe;
  probe.delay = spec_.every;
  client_->Enqueue("clock", {probe},
                   [this](const Outcome& outcome) { Create(outcome.items.at(0).due); });
}

void TickWorkload::Create(LogTime now) {
  first_ = Timetable(spec_.every).After(now);
  client_->Execute(PutScheduleCommand{key_.queue, key_.name, encoded_, first_},
                   [this](const Outcome&) {
                     created_ = true;
                     Watch();
                   });
}

void TickWorkload::Watch() {
  if (finishing_) return;
  client_->Ask(ScheduleQuery{.queue = key_.queue, .name = key_.name, .stale = true},
               [this](const ScheduleResult& result) {
                 client_->Think(kWatchWithin, [this] { Watch(); });
                 if (result.schedules.empty()) return;
                 const ScheduleRow& row = result.schedules[0].row;
                 CheckCounts(row);
                 if (runs_in_turn()) Work([] {});
                 if (client_->random().Chance(1, 3))
                   client_->Think(kWatchWithin, [this, row] { Interfere(row); });
               });
}

void TickWorkload::Interfere(const ScheduleRow& row) {
  const auto ignore = [](const Outcome&) {};
  if (runs_in_turn() || client_->random().Chance(1, 3)) {
    return client_->Execute(PutScheduleCommand{key_.queue, key_.name, encoded_, row.next, row.shift,
                                               row.version, row.next},
                            ignore);
  }
  const TickPlan plan = {.run = row.next, .next = {row.next + spec_.every}};
  client_->Execute(MakeTickCommand(key_, row, spec_, plan, &sent_jobs_.emplace_back()), ignore);
}

void TickWorkload::Finish() {
  finishing_ = true;
  if (!created_) return client_->Think(kCatchUpWithin, [this] { Finish(); });
  client_->Ask(ScheduleQuery{key_.queue, key_.name}, [this](const ScheduleResult& result) {
    if (!client_->Expect(!result.schedules.empty(), "schedules are kept", "it is gone")) return;
    const ScheduleRow& row = result.schedules[0].row;
    CheckCounts(row);
    if (runs_in_turn()) return FinishTurns(row);
    if (row.next <= result.now) return client_->Think(kCatchUpWithin, [this] { Finish(); });
    const JobListQuery all = {
        .queue = key_.queue, .after = {}, .limit = 1000, .payload_bytes_max = 1 << 20};
    client_->Ask(all, [this, row](const JobListResult& list) {
      CheckJobs(row, list.jobs);
      client_->stats().ticks += row.runs + row.skipped;
      client_->stats().missed_ticks += row.missed;
      finished_ = true;
    });
  });
}

void TickWorkload::Work(const std::function<void()>& then) {
  const JobListQuery all = {
      .queue = key_.queue, .after = {}, .limit = 2, .payload_bytes_max = 1 << 20};
  client_->Ask(all, [this, then](const JobListResult& list) {
    if (list.jobs.empty()) return then();
    client_->Expect(list.jobs.size() == 1, "runs do not overlap", "two jobs are ready");
    const JobId id = list.jobs[0].job.id;
    worked_.emplace(id, list.jobs[0]);
    client_->Execute(DeleteJobCommand{.jobs = {id}}, [then](const Outcome&) { then(); });
  });
}

// The backlog may be long, so two further runs show that it moves.
void TickWorkload::FinishTurns(const ScheduleRow& row) {
  runs_at_finish_ = runs_at_finish_.value_or(row.runs);
  Work([this, row] {
    if (row.runs < *runs_at_finish_ + 2)
      return client_->Think(kCatchUpWithin, [this] { Finish(); });
    LogTime expected = first_;
    LogTime previous_created = LogTime::Never();
    uint64_t runs = 0;
    for (const auto& [id, view] : worked_) {
      const LogTime tick = TickOf(view);
      const std::string story = absl::StrCat("job ", id.value(), " has tick ", tick.micros(),
                                             "; tick ", expected.micros(), " was next");
      client_->Expect(tick >= expected, "one job per tick", story);
      client_->Expect(view.job.created >= tick, "no tick is early", story);
      client_->Expect(tick <= expected || previous_created < expected, "missed ticks run in turn",
                      story);
      if (tick < row.next) ++runs;
      expected = tick + spec_.every;
      previous_created = view.job.created;
    }
    client_->Expect(runs == row.runs, "one job per tick",
                    absl::StrCat(runs, " jobs for ", row.runs, " runs"));
    client_->stats().ticks += row.runs + row.skipped;
    finished_ = true;
  });
}

void TickWorkload::CheckCounts(const ScheduleRow& row) const {
  const auto passed = static_cast<uint64_t>((row.next - first_).micros() / spec_.every.micros());
  const std::string counts = absl::StrCat(passed, " ticks have passed: ", row.runs, " ran, ",
                                          row.missed, " were missed and ", row.skipped, " skipped");
  client_->Expect(row.runs + row.missed + row.skipped == passed, "each tick counts once", counts);
  // Each run but the first needs the end of the one before.
  client_->Expect(spec_.no_overlap ? row.runs <= worked_.size() + 1 : row.skipped == 0,
                  "only overlaps are skipped", counts);
  if (spec_.outage.missed == MissedTicks::kAll) {
    client_->Expect(row.missed == 0, "all missed ticks run", counts);
  } else if (spec_.outage.missed == MissedTicks::kOne && !spec_.no_overlap && passed > 0) {
    client_->Expect(row.last_tick + spec_.every == row.next, "the latest missed tick runs", counts);
  }
}

void TickWorkload::CheckJobs(const ScheduleRow& row, const std::vector<JobView>& jobs) const {
  LogTime expected = first_;
  uint64_t runs = 0;
  for (const JobView& view : jobs) {
    const LogTime tick = TickOf(view);
    const LogTime created = view.job.created;
    const std::string story =
        absl::StrCat("job ", view.job.id.value(), " of tick ", tick.micros(), " was created at ",
                     created.micros(), "; tick ", expected.micros(), " was next");
    client_->Expect(tick >= expected, "one job per tick", story);
    client_->Expect(created >= tick, "no tick is early", story);
    client_->Expect(tick <= expected || created - expected > spec_.outage.grace,
                    "only late ticks are missed", story);
    if (tick < row.next) ++runs;
    expected = tick + spec_.every;
  }
  client_->Expect(runs == row.runs, "one job per tick",
                  absl::StrCat(runs, " jobs for ", row.runs, " runs"));
}

}  // namespace holdfast::sim
