#include "server/services/schedule/ticker.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "queue/tables/schedule_table.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/engine/shard/pacing/enqueue_gate.h"
#include "server/engine/shard/shard_queries.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {
namespace {

constexpr size_t kTicksInFlightMax = 1024;
constexpr size_t kTickBytesInFlightMax = 1 << 20;
// Log time can step ahead in an idle shard, so a longer sleep could overshoot.
constexpr int64_t kTickerSleepMicrosMax = 1'000'000;
constexpr int64_t kTickNoRoomRetryMicros = 1'000'000;
constexpr int64_t kTickRetryMicros = 50'000;
constexpr int64_t kTurnPollMicrosMin = 10'000;
constexpr int64_t kTurnPollMicrosPerSchedule = 1'000;

}  // namespace

Ticker::Ticker(LeaderWorkHost* host, ShardQueries* queries, const EnqueueGate* gate,
               WallShift wall_shift, OnUnreadable on_unreadable)
    : host_(host),
      queries_(queries),
      loop_(host->loop()),
      gate_(gate),
      wall_shift_(std::move(wall_shift)),
      on_unreadable_(std::move(on_unreadable)) {}

void Ticker::Start() {
  host_->Add(this);
  ScanIn(0);
}

bool Ticker::HasDueTick() const {
  const Machine& machine = host_->machine();
  const LogTime now = host_->Now();
  for (const auto& [place, item] : machine.schedules().by_time()) {
    if (place.first > now) break;
    const auto turn = turns_.find(place.second);
    const Job* const job = turn == turns_.end() ? nullptr : machine.FindHotJob(turn->second.job);
    if (job == nullptr || !machine.IsAlive(*job) || job->state == JobState::kBuried) return true;
  }
  return false;
}

void Ticker::OnLeaderStart() {
  turns_.clear();
  leading_ = true;
  schedules_hash_ = host_->machine().schedules().hash();
  ScanIn(0);
}

void Ticker::OnApplied() {
  const uint64_t hash = host_->machine().schedules().hash();
  if (std::exchange(schedules_hash_, hash) != hash) ScanIn(0);
}

void Ticker::ScanIn(int64_t micros) {
  if (host_->machine().schedules().Earliest() == LogTime::Never()) return;
  const int64_t at = std::max(loop_->MonotonicMicros() + micros, rest_until_micros_);
  timer_.Set(loop_, at, [this] { Scan(); });
}

void Ticker::Scan() {
  if (!leading_) return;
  const ShiftedTime now = {host_->Now(), wall_shift_.Now()};
  const int64_t monotonic = loop_->MonotonicMicros();
  absl::erase_if(backoffs_, [monotonic](const auto& entry) {
    return entry.second.until_micros + kTickNoRoomRetryMicros < monotonic;
  });
  absl::erase_if(full_groups_, [monotonic](const auto& entry) {
    return entry.second + kTickNoRoomRetryMicros < monotonic;
  });
  // A turn that is no longer polled belongs to a schedule that was changed or deleted.
  absl::erase_if(turns_, [monotonic](const auto& entry) {
    return entry.second.poll_micros + kTickerSleepMicrosMax < monotonic;
  });
  int64_t sleep = kTickerSleepMicrosMax;
  int64_t blocked = 0;
  size_t room = kTicksInFlightMax - in_flight_.size();
  // Proposing only queues a command, so the table does not change during the loop.
  for (const auto& [place, item] : host_->machine().schedules().by_time()) {
    const auto [due, version] = place;
    // At a limit, the next answer starts another scan.
    if (due == LogTime::Never() || room == 0 || in_flight_bytes_ >= kTickBytesInFlightMax) break;
    if (due > now.log_time) {
      sleep = std::min(sleep, (due - now.log_time).micros());
      break;
    }
    if (in_flight_.contains(version)) continue;
    if (const int64_t until = BlockedUntil(item->first, version); until > monotonic) {
      sleep = std::min(sleep, until - monotonic);
      ++blocked;
    } else if (unreadable_.contains(version)) {
      ++blocked;
    } else {
      --room;
      Propose(item->first, item->second, now, TurnCheck::kPending);
    }
  }
  // Every scan walks past the blocked schedules. A microsecond of rest for each of them keeps that
  // to a fraction of the loop's time.
  rest_until_micros_ = monotonic + blocked;
  ScanIn(sleep);
}

int64_t Ticker::BlockedUntil(const ScheduleKey& key, uint64_t version) const {
  const auto backoff = backoffs_.find(key.queue);
  const auto turn = turns_.find(version);
  const auto full = full_groups_.find(version);
  return std::max<int64_t>({backoff == backoffs_.end() ? 0 : backoff->second.until_micros,
                            turn == turns_.end() ? 0 : turn->second.poll_micros,
                            full == full_groups_.end() ? 0 : full->second});
}

absl::Status Ticker::LoadTimetable(const ScheduleSpec& spec) {
  if (spec.cron.empty() || spec.cron != cron_ || spec.time_zone != time_zone_) {
    ASSIGN_OR_RETURN(timetable_, TimetableOf(spec));
    cron_ = spec.cron;
    time_zone_ = spec.time_zone;
  }
  return absl::OkStatus();
}

void Ticker::Propose(const ScheduleKey& key, const ScheduleRow& row, ShiftedTime now,
                     TurnCheck check) {
  const absl::StatusOr<ScheduleSpec> spec = DecodeScheduleSpec(row.spec);
  if (const absl::Status status = spec.ok() ? LoadTimetable(*spec) : spec.status(); !status.ok()) {
    // Versions of replaced schedules must not pile up.
    if (unreadable_.size() > 2 * host_->machine().schedules().by_time().size()) unreadable_.clear();
    unreadable_.insert(row.version);
    return on_unreadable_(key, status);
  }
  if (check == TurnCheck::kPending && spec->no_overlap &&
      spec->outage.missed == MissedTicks::kAll) {
    return FindEarlierJob(key, row, *spec);
  }
  const auto backoff = backoffs_.find(key.queue);
  const ShiftedTime due = {row.next, row.shift};
  const bool is_full =
      (backoff != backoffs_.end() && backoff->second.is_full) || full_groups_.contains(row.version);
  const TickPlan plan = is_full && spec->outage.missed != MissedTicks::kAll
                            ? PlanRefusedTick(*timetable_, due, now)
                            : PlanTick(*timetable_, spec->outage, due, now);
  std::optional<ScheduledJob> job;
  Submit(MakeTickCommand(key, row, *spec, plan, &job));
}

void Ticker::FindEarlierJob(const ScheduleKey& key, const ScheduleRow& row,
                            const ScheduleSpec& spec) {
  in_flight_.insert(row.version);
  in_flight_bytes_ += row.spec.size();
  // By its key, because RunSchedule may have added the job. The leader's replica is up to date.
  const ScheduledJob job(spec, key.name, row.next);
  const JobKeyQuery query = {.queue = key.queue,
                             .dedup_key = std::string(job.spec().dedup_key),
                             .stale = true,
                             .with_payload = false};
  queries_->Ask(query, [this, loop = loop_, asked = ScheduleView{key, row},
                        policy = spec.outage](QueryResult found) {
    loop->Post(
        [this, asked, policy, found = std::move(found)] { OnEarlierJob(asked, policy, found); });
  });
}

void Ticker::OnEarlierJob(const ScheduleView& asked, const OutagePolicy& policy,
                          const QueryResult& found) {
  const auto& [key, row] = asked;
  in_flight_.erase(row.version);
  in_flight_bytes_ -= row.spec.size();
  if (!leading_) return;
  ScanIn(0);
  const ScheduleRow* const current = host_->machine().schedules().Find(key);
  const ShiftedTime now = {host_->Now(), wall_shift_.Now()};
  if (current == nullptr || *current != row || now.log_time < row.next) return;
  if (!found.status.ok()) return AwaitTurn(row.version, JobId());
  const Job* const job = found.jobs.empty() ? nullptr : &found.jobs.front().job;
  if (job != nullptr && job->state != JobState::kBuried &&
      WaitsForTurn(policy, job->created, {row.next, row.shift}, now.log_time)) {
    return AwaitTurn(row.version, job->id);
  }
  turns_.erase(row.version);
  Propose(key, row, now, TurnCheck::kPassed);
}

void Ticker::AwaitTurn(uint64_t version, JobId job) {
  const int64_t monotonic = loop_->MonotonicMicros();
  Turn& turn = turns_.try_emplace(version, Turn{.since_micros = monotonic}).first->second;
  // Short jobs follow each other closely, and long ones cost few reads.
  const int64_t pause =
      std::clamp((monotonic - turn.since_micros) / 8, kTurnPollMicrosMin, kTickerSleepMicrosMax);
  turn.job = job;
  turn.poll_micros =
      monotonic + std::max(pause, static_cast<int64_t>(turns_.size()) * kTurnPollMicrosPerSchedule);
}

void Ticker::Submit(const TickCommand& tick) {
  Sent sent = {std::string(tick.queue), tick.version, tick.payload.size()};
  in_flight_.insert(sent.version);
  in_flight_bytes_ += sent.bytes;
  if (const absl::Status full = gate_->Check(); !full.ok())
    return OnAnswer(sent, FailedResult(full));
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = tick});
  submission.queue = sent.queue;
  submission.jobs = tick.job.has_value() ? 1 : 0;
  submission.done = [this, sent = std::move(sent)](const ExecuteResult& result) {
    OnAnswer(sent, result);
  };
  // The plan is valid only by this leader's log time, and the host never forwards it.
  host_->Submit(std::move(submission));
}

void Ticker::OnAnswer(const Sent& sent, const ExecuteResult& result) {
  in_flight_.erase(sent.version);
  in_flight_bytes_ -= sent.bytes;
  const OutcomeCode code = result.outcome.code;
  const bool has_moved = code == OutcomeCode::kOk || code == OutcomeCode::kRecordChanged ||
                         code == OutcomeCode::kScheduleNotFound;
  if (result.status.ok() && code == OutcomeCode::kGroupFull) {
    // Each try is a log entry, so many such schedules rest longer.
    const int64_t rest = static_cast<int64_t>(full_groups_.size()) * kTurnPollMicrosPerSchedule;
    full_groups_[sent.version] = loop_->MonotonicMicros() + std::max(rest, kTickNoRoomRetryMicros);
  } else if (!result.status.ok() || !has_moved) {
    const bool is_full =
        code == OutcomeCode::kQueueFullJobs || code == OutcomeCode::kQueueFullBytes;
    const bool lacks_room = is_full || absl::IsResourceExhausted(result.status);
    backoffs_[sent.queue] = {
        loop_->MonotonicMicros() + (lacks_room ? kTickNoRoomRetryMicros : kTickRetryMicros),
        is_full};
  }
  ScanIn(0);
}

}  // namespace holdfast
