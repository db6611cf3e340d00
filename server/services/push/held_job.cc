#include "server/services/push/held_job.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/mutant.h"
#include "base/utf8.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/push/attribute_headers.h"
#include "server/services/push/push_filter.h"
#include "server/services/push/push_follow_ups.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

bool WantsResult(const Job& job, const PushMoment& at) {
  return at.keeps_record || job.keep_seconds != 0 || IsChild(job);
}

constexpr int64_t kFullTargetRestMicros = 1'000'000;
// A job that leaves the probes to others returns after half of this, however long an outage lasts.
constexpr LogDuration kYieldCountedMax = LogDuration::Seconds(60);
constexpr LogDuration kUnreportedDelay = LogDuration::Seconds(5);

ResultKind ResultKindOfAnswer(const PushAnswer& answer) {
  if (answer.is_cut) return ResultKind::kLost;
  if (answer.text.empty()) return ResultKind::kNone;
  if (!IsUtf8(answer.text)) return ResultKind::kBytes;
  return answer.is_json ? ResultKind::kJson : ResultKind::kText;
}

bool IsSubscriberAsFar(const SubscriberStatus& a, const SubscriberStatus& b) {
  return a.state == b.state && a.tries == b.tries;
}

absl::Status CheckSendablePush(const PushSettings& settings, const PayloadRef& payload) {
  if (!settings.send_attributes) return absl::OkStatus();
  const absl::StatusOr<PayloadView> view = DecodePayload(payload.bytes);
  return view.ok() ? CheckAttributeHeaders(*view) : view.status();
}

}  // namespace

HeldJob::HeldJob(TakenJob taken, std::shared_ptr<const PushRoute> route)
    : job_(taken.job),
      payload_(std::move(taken.payload)),
      route_(std::move(route)),
      sendable_(CheckSendablePush(*route_->settings, payload_)),
      is_ordered_(HasGroup(job_) && route_->OrdersCopies()),
      former_(FormerRecipients(taken.statuses, *route_->settings)),
      statuses_(AlignStatuses(taken.statuses, *route_->settings, job_)),
      errands_(route_->lines.size(), Errand::kNone) {
  ApplyPushReceipt(route_->queue, *route_->settings, payload_.bytes, &statuses_);
  ApplyPushFilters(*route_->settings, payload_.bytes, &statuses_);
}

PushCase HeldJob::CaseAt(const PushMoment& at) const {
  return {.settings = *route_->settings, .job = job_, .retry = at.retry, .now = at.now};
}

bool HeldJob::IsBusy() const {
  return std::ranges::any_of(errands_, [](Errand errand) { return errand != Errand::kNone; });
}

bool HeldJob::IsUntouched() const {
  return requests_ == 0 && changes_ == 0 && !has_entry() && !is_deferred_ &&
         std::ranges::count(errands_, Errand::kCopying) == 0;
}

bool HeldJob::IsDone() const {
  return VerdictOf(route_->settings->mode, statuses_) == PushVerdict::kDone;
}

bool HeldJob::IsUnmatched() const {
  return former_.empty() &&
         std::ranges::all_of(statuses_.subscribers, [](const SubscriberStatus& status) {
           return status.state == SubscriberState::kSkipped;
         });
}

void HeldJob::SetErrand(size_t place, Errand errand) {
  PushLine& line = *route_->lines[place];
  const Errand before = std::exchange(errands_[place], errand);
  if (before == Errand::kWaiting) line.waiting.Remove(this);
  if (before == Errand::kCopying) --line.copies;
  if (errand == Errand::kWaiting) line.waiting.Add(this, job_);
  if (errand == Errand::kCopying) ++line.copies;
}

void HeldJob::NoteChange(std::optional<PushFailure> failure) {
  ++changes_;
  if (failure.has_value()) failures_.push_back(*std::move(failure));
}

// --- Ordered copies.

bool HeldJob::OwesCopy() const { return OwesCopyIn(statuses_); }

bool HeldJob::OwesCopyIn(const PushStatuses& statuses) const {
  for (size_t place = 0; is_ordered_ && place < errands_.size(); ++place) {
    if (statuses.subscribers[place].state == SubscriberState::kPending &&
        !route_->settings->subscribers[place].queue.empty()) {
      return route_->settings->mode == PushMode::kMulticast ||
             VerdictOf(PushMode::kUnicast, statuses) != PushVerdict::kDone;
    }
  }
  return false;
}

void HeldJob::GiveTurn(bool follows, LeaseRef next) {
  turn_ = {.is_given = true, .follows = follows, .next = next};
  if (MutantIs(Mutant::kCopiesIgnoreEarlier)) return;
  if (follows) ++job_.releases;
}

void HeldJob::DeferCopies() {
  for (size_t place = 0; place < errands_.size(); ++place) SetErrand(place, Errand::kNone);
  Defer();
}

void HeldJob::Defer() {
  is_deferred_ = true;
  Close();
}

// A queue that can get no copy needs no room. Otherwise, a cycle of full queues would never drain.
bool HeldJob::HasRoomForCopy(size_t place, const PushMoment& at) const {
  const std::string& target = route_->settings->subscribers[place].queue;
  if (HasRoomAt(place, at) && (at.outbox == nullptr || at.outbox->HasRoom(target))) return true;
  const PushSource source = {
      .job = job_, .payload = payload_.bytes, .queue = route_->queue, .now = at.now};
  return !EncodePushCopy(source, target).ok();
}

// In multicast, it copies to all queues or to none.
void HeldJob::JoinCopyLines(const PushMoment& at) {
  if (!turn_.is_given || IsBusy()) return;
  const bool needs_all = route_->settings->mode == PushMode::kMulticast;
  SubscriberPlaces places;
  for (const size_t place : DueSubscribers(CaseAt(at), statuses_)) {
    if (route_->settings->subscribers[place].queue.empty()) continue;
    if (HasRoomForCopy(place, at)) {
      places.push_back(place);
    } else if (needs_all) {
      return Defer();
    }
  }
  if (places.empty()) return Defer();
  if (!needs_all) return JoinBestLine(places, at);
  for (const size_t place : places) JoinLine(place, at);
}

// --- Requests.

void HeldJob::JoinLines(const PushMoment& at, Repeats repeats) {
  if (stage_.is_closed() || (entry_.has_value() && entry_->step != PushStep::kNote)) return;
  const PushCase push = CaseAt(at);
  for (SubscriberStatus& status : statuses_.subscribers) {
    if (auto failure = ExpireAcceptance(push, &status)) NoteChange(std::move(failure));
  }
  if (OwesCopy()) return JoinCopyLines(at);
  // An acknowledgement names a push by its token, so then each try needs a new hand-out.
  const bool may_repeat =
      repeats == Repeats::kYes && !push.settings.ack_later && !at.has_rate && IsBusy();
  SubscriberPlaces places;
  for (const size_t place : DueSubscribers(push, statuses_)) {
    SubscriberStatus& status = statuses_.subscribers[place];
    // This is decided here, so that the subscriber's gate never counts it against the receiver.
    if (!sendable_.ok() && !push.settings.subscribers[place].url.empty()) {
      NoteChange(NoteUnsendablePush(push, std::string(sendable_.message()), &status));
      continue;
    }
    const bool was_tried = status.token == job_.token;
    if (errands_[place] == Errand::kNone && (may_repeat || !was_tried) && HasRoomAt(place, at)) {
      places.push_back(place);
    }
  }
  if (push.settings.mode == PushMode::kMulticast) {
    for (const size_t place : places) JoinLine(place, at);
  } else if (!places.empty() && !IsBusy()) {
    JoinBestLine(places, at);
  }
}

PushTryKind HeldJob::NextTryAt(size_t place, const PushMoment& at) const {
  const SubscriberStatus& status = statuses_.subscribers[place];
  if (status.tries == 0) return PushTryKind::kFirst;
  return status.failures + 1 == at.retry.max_attempts ? PushTryKind::kLastRetry
                                                      : PushTryKind::kRetry;
}

LogDuration HeldJob::YieldTimeAt(size_t place, const PushMoment& at) const {
  return LogDuration::Micros(route_->lines[place]->gate.YieldTime(NextTryAt(place, at), at.micros));
}

bool HeldJob::HasRoomAt(size_t place, const PushMoment& at) const {
  const PushLine& line = *route_->lines[place];
  // Copies take only one commit, so a burst of them is no reason to put a job aside.
  if (line.server == nullptr) return line.gate.IsFlowing(at.micros);
  return line.HasRoomFor(job_, at) && YieldTimeAt(place, at) == LogDuration();
}

// A slow subscriber loses its turn to one that can begin now, or soon.
void HeldJob::JoinBestLine(const SubscriberPlaces& places, const PushMoment& at) {
  const auto slowness = [&](size_t place) {
    const PushLine& line = *route_->lines[place];
    return line.HasFreeSlot(at) ? 0 : line.Demand(at) > 0 ? 1 : 2;
  };
  JoinLine(*std::ranges::min_element(places, {}, slowness), at);
}

void HeldJob::JoinLine(size_t place, const PushMoment& at) {
  const bool is_queue = !route_->settings->subscribers[place].queue.empty();
  PushLine& line = *route_->lines[place];
  if (!is_queue && !line.HasRoom(at)) ++line.displaced;
  SetErrand(place, is_queue ? Errand::kCopying : Errand::kWaiting);
}

void HeldJob::LeaveLine(size_t place) {
  if (errands_[place] == Errand::kWaiting) SetErrand(place, Errand::kNone);
}

void HeldJob::Close() {
  stage_.Close();
  for (size_t place = 0; place < errands_.size(); ++place) LeaveLine(place);
}

PushAttempt HeldJob::BeginRequest(size_t place, const PushMoment& at) {
  SetErrand(place, Errand::kSending);
  ++requests_;
  SubscriberStatus& status = statuses_.subscribers[place];
  const uint32_t tries = status.tries + 1;
  if (MutantIs(Mutant::kPushDoneBeforeAnswer)) {
    NoteCopy(CaseAt(at), &status);
    NoteChange(std::nullopt);
  }
  return {.settings = route_->settings,
          .subscriber = place,
          .job = job_,
          .payload = payload_,
          .tries = tries,
          .now = at.now,
          .wants_result = WantsResult(job_, at)};
}

void HeldJob::EndRequest(size_t place, PushAnswer answer, LogDuration rest, const PushMoment& at) {
  SetErrand(place, Errand::kNone);
  if (answer.is_unsent && !answer.was_interrupted) {
    --requests_;
    return;
  }
  SubscriberStatus& status = statuses_.subscribers[place];
  if (status.state == SubscriberState::kDone) return;  // its acknowledgement came first
  if (answer.was_interrupted) {
    // It is a try, but no failure. The receiver may still acknowledge it.
    ++status.tries;
    status.last_try = at.now;
    return NoteChange(std::nullopt);
  }
  NoteChange(NotePushAnswer(CaseAt(at), answer, rest, &status));
  if (status.state != SubscriberState::kDone) return;
  finisher_ = place;
  finisher_label_ = SubscriberLabel(status.name);
  answer.is_cut |= answer.text.size() > kResultBytesMax;
  result_kind_ = WantsResult(job_, at) ? ResultKindOfAnswer(answer) : ResultKind::kNone;
  result_.clear();
  if (result_kind_ == ResultKind::kLost) {
    result_ = "the receiver's answer was too long to be kept";
  } else if (result_kind_ != ResultKind::kNone) {
    result_ = std::move(answer.text);
  }
}

// --- The log.

SubscriberPlaces HeldJob::AddCopies(const PushMoment& at, PushEntry* entry) {
  SubscriberPlaces places;
  const PushSource source = {
      .job = job_, .payload = payload_.bytes, .queue = route_->queue, .now = at.now};
  size_t bytes = 0;
  for (size_t place = 0; place < errands_.size() && bytes < kEntryCopyBytesMax; ++place) {
    if (errands_[place] != Errand::kCopying) continue;
    const std::string& target = route_->settings->subscribers[place].queue;
    absl::StatusOr<std::string> copy =
        EncodePushCopy(source, target, route_->lines[place]->copy_delay.delay);
    if (!copy.ok() && MaySkipPushCopy(source, *route_->settings, target)) {
      SetErrand(place, Errand::kNone);
      NoteCopy(CaseAt(at), &statuses_.subscribers[place]);
      statuses_.subscribers[place].message = "skipped: the job came through this queue";
      NoteChange(std::nullopt);
      continue;
    }
    if (!copy.ok()) {
      SetErrand(place, Errand::kNone);
      const std::string why(copy.status().message());
      NoteChange(NoteRefusedCopy(CaseAt(at), why, &statuses_.subscribers[place]));
      continue;
    }
    bytes += copy->size();
    entry->follow_ups.push_back(*std::move(copy));
    places.push_back(place);
    if (copies_singly_) break;
  }
  return places;
}

std::optional<PushEntry> HeldJob::BeginEntry(const PushMoment& at, size_t report_bytes_max) {
  PushEntry entry;
  const bool has_owed = OwesCopy();
  SubscriberPlaces copies = AddCopies(at, &entry);
  if (copies.empty() && OwesCopy()) return std::nullopt;
  const auto idle = static_cast<size_t>(std::ranges::count(errands_, Errand::kNone));
  const bool stays_busy = idle + copies.size() < errands_.size();
  const bool has_news = changes_ != logged_changes_ || !copies.empty();
  const bool is_done = IsDone();
  if (stays_busy && !is_done && (!has_news || MutantIs(Mutant::kSuccessNotLoggedAtOnce))) {
    return std::nullopt;
  }
  PushStatuses statuses = statuses_;
  for (const size_t place : copies) NoteCopy(CaseAt(at), &statuses.subscribers[place]);
  // After ordered copies, the requests follow in the same hand-out.
  const bool goes_on =
      has_owed && VerdictOf(route_->settings->mode, statuses) == PushVerdict::kOpen;
  // An entry has room for one failure.
  if (!goes_on && failures_.size() <= 1 && (!stays_busy || is_done)) {
    PlanEnd(at, report_bytes_max, &statuses, &entry);
  }
  if (!stage_.has_lease() && EndsPushLease(entry.step)) {
    if (!has_news) return std::nullopt;
    entry.step = PushStep::kNote;
    entry.delay = {};
  }
  entry.is_unsent =
      EndsPushLease(entry.step) && requests_ == 0 &&
      std::ranges::count(statuses.subscribers, job_.token, &SubscriberStatus::token) == 0;
  // Only the first entry can continue a chain, because the next job must know of it.
  const LeaseRef next = std::exchange(turn_.next, {});
  if (!OwesCopyIn(statuses)) entry.next = next;
  turn_.is_passed = entry.next.job != JobId();
  entry.statuses = EncodeStepStatuses(entry.step, std::move(statuses), former_);
  if (!failures_.empty()) entry.failure = failures_.front();
  if (!copies.empty() && !finisher_.has_value()) finisher_ = copies.back();
  entry_ = OpenEntry{.step = entry.step,
                     .copies = std::move(copies),
                     .has_failure = !failures_.empty(),
                     .changes = changes_};
  return entry;
}

void HeldJob::PlanEnd(const PushMoment& at, size_t report_bytes_max, PushStatuses* statuses,
                      PushEntry* entry) const {
  const PushSettings& settings = *route_->settings;
  const PushVerdict verdict = VerdictOf(settings.mode, *statuses);
  bool is_kept = at.keeps_unmatched && verdict == PushVerdict::kDone && IsUnmatched();
  if (MutantIs(Mutant::kWorkQueueJobDropped)) is_kept = false;
  if (is_kept) {
    entry->step = PushStep::kGiveUp;
    entry->failure = PushFailure{
        .type = "No subscriber",
        .message = "No filter matches the job. It is kept, because its queue was a work queue"};
  } else if (verdict == PushVerdict::kDone) {
    entry->step = PushStep::kDone;
  } else if (is_outdated_) {
    entry->step = PushStep::kRetry;
  } else if (verdict == PushVerdict::kOpen) {
    absl::InlinedVector<SubscriberRoom, 4> rooms;
    for (size_t place = 0; place < errands_.size(); ++place) {
      const LogDuration yield = YieldTimeAt(place, at);
      const bool only_yields = yield > LogDuration() && !route_->PutsJobsAside();
      const LogDuration counted = only_yields ? kYieldCountedMax : LogDuration::Max();
      rooms.push_back({.wait = std::max(route_->WaitAt(place, at), yield),
                       .has_room = stage_.is_closed() || HasRoomAt(place, at),
                       .since_resume = std::min(route_->SinceResumeAt(place, at), counted)});
    }
    const PushPause pause = PlanPushPause(CaseAt(at), rooms, statuses);
    entry->step = pause.step;
    entry->delay = pause.delay;
  } else if (!may_report_) {
    entry->step = PushStep::kRetry;
    entry->delay = kUnreportedDelay;
  } else {
    const PushSource source = {.job = job_, .payload = payload_.bytes, .queue = route_->queue};
    auto reports =
        EncodeErrorReports(source, settings, *statuses, report_bytes_max, route_->reported_paths);
    entry->step = reports.empty() ? PushStep::kGiveUp : PushStep::kDiscard;
    for (std::string& report : reports) entry->follow_ups.push_back(std::move(report));
  }
}

SettlePushCommand HeldJob::CommandOf(const PushEntry& entry) const {
  SettlePushCommand command = {.held = {job_.id, job_.token},
                               .revision = job_.releases,
                               .step = entry.step,
                               .delay = entry.delay,
                               .statuses = entry.statuses,
                               .is_unsent = entry.is_unsent,
                               .next = entry.next};
  if (MutantIs(Mutant::kCopiesIgnoreEarlier)) command.next = {};
  if (const std::optional<PushFailure>& failure = entry.failure; failure.has_value()) {
    command.failure = {
        .type = failure->type, .message = failure->message, .worker = failure->subscriber};
  }
  if (entry.step == PushStep::kDiscard) command.target = route_->settings->error_queue;
  if (entry.step == PushStep::kDone && finisher_.has_value()) {
    command.result = {.kind = result_kind_, .value = result_};
    command.target =
        finisher_label_.empty() ? statuses_.subscribers[*finisher_].name : finisher_label_;
  }
  for (const std::string& bytes : entry.follow_ups) {
    absl::StatusOr<AddressedJob> job = DecodeAddressedJob(bytes);
    CHECK(job.ok());
    command.follow_ups.push_back(*std::move(job));
  }
  return command;
}

HeldJob::OpenEntry HeldJob::EndEntry() {
  turn_.is_passed = false;
  return std::exchange(entry_, std::nullopt).value_or(OpenEntry());
}

size_t HeldJob::EntryLogged(const PushMoment& at) {
  const OpenEntry entry = EndEntry();
  ++job_.releases;
  turn_.follows = false;
  for (const size_t place : entry.copies) {
    SetErrand(place, Errand::kNone);
    NoteCopy(CaseAt(at), &statuses_.subscribers[place]);
    if (!HasGroup(job_)) route_->lines[place]->has_ungrouped_copy = true;
    ++requests_;
  }
  logged_changes_ = entry.changes;
  if (entry.has_failure) failures_.erase(failures_.begin());
  // The failures that did not fit are news too.
  if (!failures_.empty()) ++changes_;
  return entry.copies.size();
}

void HeldJob::EntryRefused() { EndEntry(); }

// A failure record may be missing then, but none is written twice.
void HeldJob::EntryInDoubt() {
  if (EndEntry().has_failure) failures_.erase(failures_.begin());
}

void HeldJob::EntryLackedRoom(const PushMoment& at) {
  const OpenEntry entry = EndEntry();
  if (entry.step == PushStep::kDiscard) {
    may_report_ = false;
    return;
  }
  if (OwesCopy() && (turn_.follows || route_->settings->mode == PushMode::kMulticast)) {
    return DeferCopies();
  }
  // Entries with one copy each will tell which queue has no room.
  copies_singly_ = true;
  if (entry.copies.size() > 1) return;
  for (const size_t place : entry.copies) {
    SetErrand(place, Errand::kNone);
    route_->lines[place]->gate.Rest(at.micros + kFullTargetRestMicros);
  }
}

void HeldJob::Merge(const JobView& stored) {
  EndEntry();
  job_.releases = stored.job.releases;
  const PushStatuses theirs = AlignStatuses(StoredStatusesOf(stored), *route_->settings, job_);
  for (size_t place = 0; place < errands_.size(); ++place) {
    SubscriberStatus& status = statuses_.subscribers[place];
    const SubscriberStatus& their = theirs.subscribers[place];
    if (their.state != SubscriberState::kDone || status.state == SubscriberState::kDone) continue;
    status = their;
    if (errands_[place] != Errand::kSending) SetErrand(place, Errand::kNone);
  }
  // If it still owes a copy, its chain has broken before it.
  turn_.follows &= OwesCopy();
  if (turn_.follows) DeferCopies();
  // An entry in doubt may have been applied, and may have ended the lease.
  if (stored.job.state != JobState::kReserved || stored.job.holder.none()) LoseLease();
  if (failures_.empty() &&
      std::ranges::equal(theirs.subscribers, statuses_.subscribers, IsSubscriberAsFar)) {
    logged_changes_ = changes_;
  }
}

// --- The lease.

void HeldJob::LoseLease() {
  stage_.LoseLease();
  Close();
}

void HeldJob::Abandon() {
  stage_.Abandon();
  LoseLease();
  for (size_t place = 0; place < errands_.size(); ++place) {
    if (errands_[place] == Errand::kCopying) SetErrand(place, Errand::kNone);
  }
}

}  // namespace holdfast
