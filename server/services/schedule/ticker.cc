#include "server/services/schedule/ticker.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "queue/tables/schedule_table.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/engine/shard/pacing/enqueue_gate.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {
namespace {

constexpr size_t kTicksInFlightMax = 1024;
constexpr size_t kTickBytesInFlightMax = 1 << 20;
// Log time can step ahead in an idle shard, so a longer sleep could overshoot.
constexpr int64_t kTickerSleepMicrosMax = 1'000'000;
constexpr int64_t kTickNoRoomRetryMicros = 1'000'000;
constexpr int64_t kTickRetryMicros = 50'000;

}  // namespace

Ticker::Ticker(LeaderWorkHost* host, const EnqueueGate* gate, WallShift wall_shift,
               OnUnreadable on_unreadable)
    : host_(host),
      loop_(host->loop()),
      gate_(gate),
      wall_shift_(std::move(wall_shift)),
      on_unreadable_(std::move(on_unreadable)) {}

void Ticker::Start() {
  host_->Add(this);
  ScanIn(0);
}

void Ticker::OnLeaderStart() {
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
    const auto backoff = backoffs_.find(item->first.queue);
    if (backoff != backoffs_.end() && backoff->second.until_micros > monotonic) {
      sleep = std::min(sleep, backoff->second.until_micros - monotonic);
      ++blocked;
    } else if (unreadable_.contains(version)) {
      ++blocked;
    } else {
      --room;
      Propose(item->first, item->second, now);
    }
  }
  // Every scan walks past the blocked schedules. A microsecond of rest for each of them keeps that
  // to a fraction of the loop's time.
  rest_until_micros_ = monotonic + blocked;
  ScanIn(sleep);
}

absl::Status Ticker::LoadTimetable(const ScheduleSpec& spec) {
  if (spec.cron.empty() || spec.cron != cron_ || spec.time_zone != time_zone_) {
    ASSIGN_OR_RETURN(timetable_, TimetableOf(spec));
    cron_ = spec.cron;
    time_zone_ = spec.time_zone;
  }
  return absl::OkStatus();
}

void Ticker::Propose(const ScheduleKey& key, const ScheduleRow& row, ShiftedTime now) {
  const absl::StatusOr<ScheduleSpec> spec = DecodeScheduleSpec(row.spec);
  if (const absl::Status status = spec.ok() ? LoadTimetable(*spec) : spec.status(); !status.ok()) {
    // Versions of replaced schedules must not pile up.
    if (unreadable_.size() > 2 * host_->machine().schedules().by_time().size()) unreadable_.clear();
    unreadable_.insert(row.version);
    return on_unreadable_(key, status);
  }
  const auto backoff = backoffs_.find(key.queue);
  const ShiftedTime due = {row.next, row.shift};
  const bool is_full = backoff != backoffs_.end() && backoff->second.is_full;
  const TickPlan plan = is_full && spec->outage.missed != MissedTicks::kAll
                            ? PlanRefusedTick(*timetable_, due, now)
                            : PlanTick(*timetable_, spec->outage, due, now);
  std::optional<ScheduledJob> job;
  Submit(MakeTickCommand(key, row, *spec, plan, &job));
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
  if (!result.status.ok() || !has_moved) {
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
