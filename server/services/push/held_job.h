// One hand-out of a pushed job: which subscribers it is busy with, and what remains to be logged.
// It makes no calls itself.
//
// Its statuses run ahead of the log, apart from copies, which exist only once they are logged. The
// only other writers are acknowledgements, so a conflict is resolved by adopting what is done.
//
// Invariants: (1) it is in a subscriber's line if and only if that errand is kWaiting; (2) while it
// owes an ordered copy (copy_order.h), it sends no request, and logs only notes that have copies.
// Thread-safety: loop-bound with its shard. Call Abandon before dropping it while its route is
// used.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HELD_JOB_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HELD_JOB_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/held_states.h"
#include "server/services/push/push_intake.h"
#include "server/services/push/push_plan.h"
#include "server/services/push/push_route.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/subscriber_gate.h"

namespace holdfast {

inline bool EndsPushLease(PushStep step) {
  return step >= PushStep::kAwait && step <= PushStep::kGiveUp;
}

// A SettlePushCommand that owns its bytes.
struct PushEntry {
  PushStep step = PushStep::kNote;
  LogDuration delay = {};
  std::string statuses = {};
  std::optional<PushFailure> failure = std::nullopt;
  std::vector<std::string> follow_ups = {};
  bool is_unsent = false;
  LeaseRef next = {};
};

class HeldJob : public std::enable_shared_from_this<HeldJob> {
 public:
  enum class Repeats : uint8_t { kNo, kYes };

  // One entry takes no further copy once it has this many bytes of them.
  static constexpr size_t kEntryCopyBytesMax = 1 << 20;

  HeldJob(TakenJob taken, std::shared_ptr<const PushRoute> route);

  // --- Ordered copies.
  // True if it has a group, and a subscribing queue must get it before the group's later jobs.
  bool OwesCopy() const;
  void GiveTurn(bool follows, LeaseRef next);
  // Closes it. It goes back, with a hold on its group unless it follows another job.
  void Defer();
  const CopyTurn& turn() const { return turn_; }

  // --- Requests.
  // Joins the lines of the subscribers that are due and have room. With kYes, that includes those
  // that have failed in this hand-out, if another subscriber keeps the job busy.
  void JoinLines(const PushMoment& at, Repeats repeats);
  void LeaveLine(size_t place);
  // Leaves all lines, and joins none again.
  void Close();
  // A subscriber has left. Unless the job is done, the new settings decide what it waits for.
  void Outdate() { is_outdated_ = true; }
  PushTryKind NextTryAt(size_t place, const PushMoment& at) const;
  // The result lacks the queue's name. REQUIRES: it is in that line.
  PushAttempt BeginRequest(size_t place, const PushMoment& at);
  void EndRequest(size_t place, PushAnswer answer, LogDuration rest, const PushMoment& at);

  // --- The log. At most one entry is in flight.
  // nullopt: there is nothing to log now. `report_bytes_max`: see EncodeErrorReports.
  // REQUIRES: JoinLines was called at the same moment, and no entry is in flight.
  std::optional<PushEntry> BeginEntry(const PushMoment& at, size_t report_bytes_max);
  // The result points into `entry` and this object.
  SettlePushCommand CommandOf(const PushEntry& entry) const;
  // Each of these ends the entry. The first returns the number of its copies.
  size_t EntryLogged(const PushMoment& at);
  void EntryRefused();
  void EntryInDoubt();
  void EntryLackedRoom(const PushMoment& at);  // for its follow-ups
  // The revision was another. `stored`: the job with its note.
  void Merge(const JobView& stored);

  // --- The lease.
  void Renew(LogTime end) { job_.due = end; }
  // Answers are still logged, as long as the job has the token.
  void LoseLease();
  // Nothing more will be logged.
  void Abandon();

  const Job& job() const { return job_; }
  const PushRoute& route() const { return *route_; }
  HeldStage stage() const { return stage_; }
  bool has_entry() const { return entry_.has_value(); }
  // It waits in a line, or for an answer or a copy.
  bool IsBusy() const;
  // Nothing has been sent, changed or deferred, so it can be given back.
  bool IsUntouched() const;
  bool IsDone() const;
  // All subscribers have skipped it.
  bool IsUnmatched() const;

 private:
  enum class Errand : uint8_t { kNone, kWaiting, kSending, kCopying };
  struct OpenEntry {
    PushStep step = PushStep::kNote;
    SubscriberPlaces copies = {};
    bool has_failure = false;
    uint64_t changes = 0;
  };

  PushCase CaseAt(const PushMoment& at) const;
  void SetErrand(size_t place, Errand errand);
  LogDuration YieldTimeAt(size_t place, const PushMoment& at) const;
  bool HasRoomAt(size_t place, const PushMoment& at) const;
  bool HasRoomForCopy(size_t place, const PushMoment& at) const;
  void JoinCopyLines(const PushMoment& at);
  void JoinBestLine(const SubscriberPlaces& places, const PushMoment& at);
  void JoinLine(size_t place, const PushMoment& at);
  bool OwesCopyIn(const PushStatuses& statuses) const;
  void DeferCopies();
  void NoteChange(std::optional<PushFailure> failure);
  OpenEntry EndEntry();
  SubscriberPlaces AddCopies(const PushMoment& at, PushEntry* entry);
  void PlanEnd(const PushMoment& at, size_t report_bytes_max, PushStatuses* statuses,
               PushEntry* entry) const;

  Job job_;  // `releases` is the revision that it knows
  const PayloadRef payload_;
  const std::shared_ptr<const PushRoute> route_;
  const absl::Status sendable_;  // an error if no request can carry the job
  const bool is_ordered_;
  const std::vector<SubscriberStatus> former_;  // see FormerRecipients
  PushStatuses statuses_;
  absl::InlinedVector<Errand, 8> errands_;  // by subscriber
  uint32_t requests_ = 0;                   // that may have been sent, and logged copies
  CopyTurn turn_;
  HeldStage stage_;
  bool is_outdated_ = false;
  bool is_deferred_ = false;
  bool may_report_ = true;
  bool copies_singly_ = false;

  uint64_t changes_ = 0;  // of the statuses
  uint64_t logged_changes_ = 0;
  std::vector<PushFailure> failures_;  // not logged yet
  std::optional<OpenEntry> entry_;

  // From the last success.
  std::optional<size_t> finisher_;
  std::string finisher_label_;  // empty for a queue
  ResultKind result_kind_ = ResultKind::kNone;
  std::string result_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HELD_JOB_H_
