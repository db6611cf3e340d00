#include "server/services/schedule/schedule_editor.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "server/services/schedule/cron_dialects.h"
#include "server/services/schedule/schedule_spec.h"
#include "server/services/schedule/tick_plan.h"

namespace holdfast {
namespace {

constexpr int kScheduleConflictsMax = 16;

absl::StatusOr<Timetable> StoredTimetable(const ScheduleRow& row) {
  ASSIGN_OR_RETURN(const ScheduleSpec spec, DecodeScheduleSpec(row.spec));
  return TimetableOf(spec);
}

// A line from AWS is accepted only if the schedule already has it: a program that sets its
// schedules at every start must keep working.
std::optional<Failure> CheckNewAwsLine(const ScheduleRow& old, const ScheduleRow& row) {
  const absl::StatusOr<ScheduleSpec> spec = DecodeScheduleSpec(row.spec);
  const std::optional<std::string> fault = spec.ok() ? AwsLineFault(spec->cron) : std::nullopt;
  if (!fault.has_value()) return std::nullopt;
  const absl::StatusOr<ScheduleSpec> stored = DecodeScheduleSpec(old.spec);
  if (stored.ok() && AwsLineFault(stored->cron).has_value() &&
      TimetableOf(*stored) == TimetableOf(*spec)) {
    return std::nullopt;
  }
  return FailureOf(FieldError{"timing.cron", *fault});
}

// An unchanged start keeps its place in log time, whichever node's clock sees it again.
std::string WithPlacedStart(const std::string& bytes, const ScheduleRow& old, LogDuration shift) {
  absl::StatusOr<ScheduleSpec> spec = DecodeScheduleSpec(bytes);
  if (!spec.ok() || spec->start == LogDuration()) return bytes;
  const absl::StatusOr<ScheduleSpec> stored = DecodeScheduleSpec(old.spec);
  if (stored.ok() && stored->start == spec->start && stored->every == spec->every) {
    spec->first_tick = stored->first_tick;
  } else {
    PlaceScheduleStart(shift, &*spec);
  }
  return EncodeScheduleSpec(*spec);
}

class ScheduleEditor : public std::enable_shared_from_this<ScheduleEditor> {
 public:
  ScheduleEditor(Engine* engine, ScheduleEdit edit, ScheduleEditDone done)
      : engine_(engine), edit_(std::move(edit)), done_(std::move(done)) {}

  void Read() {
    engine_->Ask(
        ScheduleQuery{edit_.key.queue, edit_.key.name},
        [self = shared_from_this()](const ScheduleResult& result) { self->Draft(result); });
  }

 private:
  void Draft(const ScheduleResult& read) {
    if (!read.status.ok()) return done_({.failure = FailureOf(read.status)});
    const ScheduleRow old = read.schedules.empty() ? ScheduleRow() : read.schedules[0].row;
    edited_ = {
        .schedule = {edit_.key, old}, .created = read.schedules.empty(), .old_spec = old.spec};
    ScheduleRow& row = edited_.schedule.row;
    edited_.failure =
        ApplyScheduleEdit(edit_, old, {read.now, engine_->Info().wall_shift.Now()}, &row);
    if (edited_.failure.has_value() || edit_.review == nullptr || row == old) return Write(old);
    edit_.review(edited_, [self = shared_from_this(), old](std::optional<Failure> failure) {
      self->edited_.failure = std::move(failure);
      self->Write(old);
    });
  }

  void Write(const ScheduleRow& old) {
    const ScheduleRow& row = edited_.schedule.row;
    if (edited_.failure.has_value() || row == old) return done_(edited_);
    const PutScheduleCommand put = {.queue = edit_.key.queue,
                                    .name = edit_.key.name,
                                    .spec = row.spec,
                                    .next = row.next,
                                    .shift = row.shift,
                                    .expected_version = old.version,
                                    .expected_next = old.next};
    engine_->Execute(
        {.request = {}, .body = put},
        [self = shared_from_this()](const ExecuteResult& result) { self->Finish(result); },
        kNoClient);
  }

  void Finish(const ExecuteResult& result) {
    if (!result.status.ok() || result.outcome.code != OutcomeCode::kRecordChanged) {
      edited_.failure = WholeFailure(result, 0);
      return done_(edited_);
    }
    if (++conflicts_ < kScheduleConflictsMax) return Read();
    done_({.failure = FailureOf(absl::UnavailableError(
               "the schedule is catching up or being changed by others; try again"))});
  }

  Engine* const engine_;
  const ScheduleEdit edit_;
  const ScheduleEditDone done_;
  EditedSchedule edited_;
  int conflicts_ = 0;
};

}  // namespace

Failure NeverTicksFailure() {
  return FailureOf(FieldError{"timing.cron", "never ticks: clock changes skip all its times"});
}

std::optional<Failure> ApplyScheduleEdit(const ScheduleEdit& edit, const ScheduleRow& old,
                                         ShiftedTime now, ScheduleRow* row) {
  const bool is_put = edit.kind == ScheduleEdit::Kind::kPut;
  if (old.version == 0 && !is_put) return FailureOf(OutcomeCode::kScheduleNotFound);
  if (edit.kind == ScheduleEdit::Kind::kPause) {
    row->next = LogTime::Never();
    return std::nullopt;
  }
  if (is_put) {
    row->spec = WithPlacedStart(edit.spec, old, now.shift);
    if (std::optional<Failure> failure = CheckNewAwsLine(old, *row)) return failure;
  }
  const absl::StatusOr<Timetable> timetable = StoredTimetable(*row);
  if (!timetable.ok()) return FailureOf(timetable.status());
  const bool is_paused = old.next == LogTime::Never();
  const bool restarts = is_put ? !is_paused && StoredTimetable(old) != timetable : is_paused;
  if (!restarts) return std::nullopt;

  const ShiftedTime first = FirstTickAfter(*timetable, old.last_tick, now);
  if (first.log_time == LogTime::Never()) return NeverTicksFailure();
  row->next = first.log_time;
  row->shift = first.shift;
  return std::nullopt;
}

void EditSchedule(Engine* engine, ScheduleEdit edit, ScheduleEditDone done) {
  std::make_shared<ScheduleEditor>(engine, std::move(edit), std::move(done))->Read();
}

}  // namespace holdfast
