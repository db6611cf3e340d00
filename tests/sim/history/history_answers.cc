#include "tests/sim/history/history_answers.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"

namespace holdfast::sim {
namespace {

using JobLife = HistoryJudge::Life;
using JobStage = HistoryJudge::Stage;
using JobVersion = HistoryJudge::Version;

// The job's version at `index`, if it had begun by then, and all later ones.
absl::Span<const JobVersion> VersionsSince(const JobLife& life, LogIndex index) {
  size_t first = 0;
  while (first + 1 < life.versions.size() && life.versions[first + 1].index <= index) ++first;
  return absl::MakeConstSpan(life.versions).subspan(first);
}

template <class Test>
bool WasEver(const JobLife& life, LogIndex since, Test test) {
  const absl::Span<const JobVersion> versions = VersionsSince(life, since);
  return std::any_of(versions.begin(), versions.end(), test);
}

bool IsRecordVersion(const JobVersion& version) { return version.stage == JobStage::kRecord; }

bool WasAlwaysRecord(const JobLife& life, LogIndex since) {
  const absl::Span<const JobVersion> versions = VersionsSince(life, since);
  return versions.front().index <= since &&
         std::all_of(versions.begin(), versions.end(), IsRecordVersion);
}

// True if a query that asks for records may find nothing at `now`.
bool MayBeMissing(const JobVersion& version, LogTime now) {
  if (version.stage == JobStage::kOutboxEntry) return !version.keeps_record || version.lost_queue;
  return IsRecordVersion(version) ? version.expires <= now : version.stage != JobStage::kQueued;
}

// REQUIRES: the view was asked for with its note.
bool ShowsVersion(const JobView& view, const JobLife& life, const JobVersion& version) {
  const Job& job = view.job;
  if (view.queue != life.queue || view.group != life.group || IsOutboxEntry(job) ||
      job.ending != version.ending || view.note.value_or(JobNote()) != version.note ||
      job.token != version.row.token || job.attempts != version.row.attempts) {
    return false;
  }
  if (version.stage == JobStage::kQueued) return job.state == version.row.state;
  if (job.due != version.ended) return false;
  if (version.stage == JobStage::kOutboxEntry) return version.keeps_record;
  return IsRecordVersion(version) && job.expires == version.expires;
}

bool HasRightBody(const JobView& view, const JobLife& life) {
  const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
  return payload.ok() && payload->body == life.body;
}

}  // namespace

void HistoryAnswers::NoteLogTime() {
  start_ = std::max(start_, judge_->now() + LogDuration::Micros(-timeline_->now().count()));
}

LogTime HistoryAnswers::LatestTime() const {
  constexpr LogDuration kCommitAndDrift = LogDuration::Millis(300);
  return start_ + LogDuration::Micros(timeline_->now().count()) + kCommitAndDrift;
}

void HistoryAnswers::Fail(const char* rule, JobId job, Asked asked, const JobResult& result) {
  std::string text =
      absl::StrCat("job ", job.value(), ", asked for after entry ", asked.index.value(), ", is");
  const auto view = std::find_if(result.jobs.begin(), result.jobs.end(),
                                 [job](const JobView& one) { return one.job.id == job; });
  if (view == result.jobs.end()) {
    text += " not found";
  } else {
    absl::StrAppend(&text, " in \"", view->queue, "\", state ", static_cast<int>(view->job.state),
                    ", ending ", static_cast<int>(view->job.ending), ", note \"",
                    view->note.value_or(JobNote()).value, "\"");
  }
  for (const JobVersion& version : VersionsSince(judge_->lives().at(job), asked.index)) {
    absl::StrAppend(&text, "; entry ", version.index.value(), ": stage ",
                    static_cast<int>(version.stage), ", ending ", static_cast<int>(version.ending),
                    ", note \"", version.note.value, "\"");
  }
  checker_->Fail(rule, text);
}

bool HistoryAnswers::IsRightPeek(const JobQuery& query, Asked asked,
                                 const JobResult& result) const {
  const JobLife& life = judge_->lives().at(query.job);
  return WasEver(life, asked.index, [&](const JobVersion& version) {
    const bool may_show = query.with_finished || version.stage == JobStage::kQueued;
    if (result.jobs.empty()) return !may_show || MayBeMissing(version, LatestTime());
    if (IsRecordVersion(version) && version.expires <= asked.time) return false;
    return may_show && ShowsVersion(result.jobs[0], life, version);
  });
}

void HistoryAnswers::Judge(const JobQuery& query, Asked asked, const JobResult& result) {
  if (!IsRightPeek(query, asked, result) ||
      (!result.jobs.empty() && !HasRightBody(result.jobs[0], judge_->lives().at(query.job)))) {
    return Fail("a peek shows the job as it is", query.job, asked, result);
  }
  if (!result.jobs.empty() && IsFinished(result.jobs[0].job)) ++stats_->records_read;
}

void HistoryAnswers::Judge(const JobListQuery& query, Asked asked, const JobListResult& result) {
  constexpr char kRule[] = "a list shows its jobs as they are";
  std::set<JobId> listed;
  std::pair<LogTime, JobId> last;
  for (const JobView& view : result.jobs) {
    const JobLife& life = judge_->lives().at(view.job.id);
    const auto is_shown = [&](const JobVersion& version) {
      return version.stage == (query.finished ? JobStage::kRecord : JobStage::kQueued) &&
             ShowsVersion(view, life, version);
    };
    const std::pair place(view.job.due, view.job.id);
    if (life.queue != query.queue || !WasEver(life, asked.index, is_shown) ||
        !HasRightBody(view, life) || (query.finished && place <= last)) {
      return Fail(kRule, view.job.id, asked, result);
    }
    listed.insert(view.job.id);
    last = place;
  }
  if (!query.finished) return;
  stats_->records_read += listed.size();
  for (const auto& [id, life] : judge_->lives()) {
    if (life.queue != query.queue || listed.contains(id) || !WasAlwaysRecord(life, asked.index))
      continue;
    if (!result.more || std::pair(life.now.ended, id) < last) Fail(kRule, id, asked, result);
  }
}

void HistoryAnswers::Judge(const QueueQuery& query, Asked asked, const QueueResult& result) {
  uint64_t least = 0;
  uint64_t most = 0;
  for (const auto& [id, life] : judge_->lives()) {
    if (life.queue != query.queue) continue;
    least += WasAlwaysRecord(life, asked.index) ? 1 : 0;
    most += WasEver(life, asked.index, IsRecordVersion) ? 1 : 0;
  }
  const uint64_t counted = result.queues.empty() ? 0 : result.queues[0].finished->jobs;
  if (counted >= least && counted <= most) return;
  checker_->Fail("a queue counts its records",
                 absl::StrCat(query.queue, " counts ", counted, ", not ", least, " to ", most));
}

void HistoryAnswers::JudgeWait(JobId job, Asked asked, Missed missed, const JobResult& result) {
  const JobLife& life = judge_->lives().at(job);
  const JobView* const view = result.jobs.empty() ? nullptr : result.jobs.data();
  bool is_right = IsRightPeek({.job = job, .with_finished = true}, asked, result);
  if (view == nullptr) {
    is_right &= missed == Missed::kJob;
  } else if (view->job.ending != Ending::kNone && view->job.expires == LogTime()) {
    // The job has left without a record.
    is_right = view->queue == life.queue && WasEver(life, asked.index, [&](const JobVersion& was) {
                 if (!MayBeMissing(was, LatestTime())) return false;
                 if (view->job.ending == Ending::kUnknown) return missed != Missed::kNothing;
                 return view->job.ending == was.ending &&
                        view->note.value_or(JobNote()).successor == was.successor;
               });
  }
  if (!is_right) Fail("a waiter gets the right answer", job, asked, result);
}

LogIndex HistoryAnswers::JudgeStored(const StateSnapshot& rows) {
  const ShardId shard;
  const std::optional<std::string> applied = rows.Get(Table::kMeta, AppliedKey(shard)).value();
  if (!applied.has_value()) return LogIndex();
  const LogIndex index = DecodeAppliedRow(*applied).value().index;
  for (const auto& [id, life] : judge_->lives()) {
    const JobVersion& version = VersionsSince(life, index).front();
    const bool exists = version.index <= index && version.stage != JobStage::kGone;
    const bool has_job = rows.Get(Table::kJob, JobRowKey(shard, id))->has_value();
    const bool has_payload = rows.Get(Table::kPayload, JobRowKey(shard, id))->has_value();
    const bool has_failure = rows.Get(Table::kMeta, FailureRowKey(shard, id, 0))->has_value();
    const std::optional<std::string> note =
        rows.Get(Table::kPayload, NoteRowKey(shard, id)).value();
    const bool has_right_note = note.has_value()
                                    ? exists && DecodeNoteRow(*note).value() == version.note
                                    : !exists || version.note == JobNote();
    if (has_job == exists && has_payload == exists && has_right_note &&
        has_failure == (exists && version.row.failure_records.count > 0)) {
      continue;
    }
    checker_->Fail("a job's rows are stored and removed together",
                   absl::StrCat("job ", id.value(), " at entry ", index.value(), " and stage ",
                                static_cast<int>(version.stage), " has", has_job ? " job" : "",
                                has_payload ? " payload" : "", has_failure ? " failure" : "",
                                note.has_value() ? " note" : ""));
  }
  return index;
}

}  // namespace holdfast::sim
