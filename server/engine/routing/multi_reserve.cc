#include "server/engine/routing/multi_reserve.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/mutant.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/engine/routing/late_grants.h"
#include "server/engine/routing/multi_reserve_answers.h"
#include "server/engine/shard/answers.h"

namespace holdfast {
namespace {

// As long as a read waits for a leader.
constexpr int64_t kLongStallMicros = 5'000'000;

absl::Status NoResponseFrom(const MultiReserve::Part& part) {
  return absl::UnavailableError(
      absl::StrCat("the shard of queue '", part.queues.front(), "' does not respond"));
}

// A waiter of one part, waiting for grants or for an offer.
WaiterPtr MakeWaiter(ReserveId id, ReserveRequest request, int64_t deadline_micros,
                     ExecuteDone done) {
  auto waiter = std::make_unique<Waiter>();
  waiter->id = id;
  waiter->request = std::move(request);
  waiter->deadline_micros = deadline_micros;
  waiter->done = std::move(done);
  return waiter;
}

bool HasFailed(const ExecuteResult& answer) {
  const OutcomeCode code = answer.outcome.code;
  return !answer.status.ok() || (code != OutcomeCode::kOk && code != OutcomeCode::kNothingReady);
}

bool HasGrants(const ExecuteResult& answer) { return !answer.outcome.grants.empty(); }

Command ConfirmingTouch(const std::vector<Grant>& grants, const RequestIdentity& reserve) {
  TouchCommand touch;
  for (const Grant& grant : grants) touch.leases.push_back({grant.job.id, grant.job.token});
  return {.request = DeliveryOf(reserve), .body = std::move(touch)};
}

}  // namespace

MultiReserve::MultiReserve(ReserveId id, ReserveRequest request, std::vector<Part> parts,
                           Return give_back, ExecuteDone done)
    : id_(id),
      request_(std::move(request)),
      parts_(std::move(parts)),
      give_back_(std::move(give_back)),
      home_(parts_.front().at.loop),
      done_(std::move(done)),
      progress_(parts_.size()) {}

template <class Step>
void MultiReserve::OnHome(Step step) {
  home_->Post([self = shared_from_this(), step = std::move(step)]() mutable { step(self.get()); });
}

template <class Test>
size_t MultiReserve::Count(Test test) const {
  return static_cast<size_t>(std::ranges::count_if(progress_, test));
}

void MultiReserve::Start() {
  OnHome([](MultiReserve* self) {
    const absl::Duration wait = std::min(self->request_.wait, absl::Hours(24 * 365));
    self->deadline_micros_ = self->home_->MonotonicMicros() + absl::ToInt64Microseconds(wait);
    // One shard looks for what it remembers itself.
    const bool at_once = self->parts_.size() == 1 && !self->request_.give_back;
    at_once ? self->ReserveFromOne() : self->Ask(Patience::kShort);
  });
}

void MultiReserve::Cancel() {
  OnHome([](MultiReserve* self) {
    self->cancelled_ = true;
    if (self->waiting_) self->EndWaiting();
  });
}

// --- Steps, and shards that take too long.

void MultiReserve::BeginStep(Phase phase) {
  phase_ = phase;
  ++step_;
  is_late_ = false;
  if (timer_ != 0) parts_.front().at.leader_client->stalls()->StopTimer(std::exchange(timer_, 0));
}

void MultiReserve::StartTimer() {
  if (parts_.size() == 1 || request_.give_back || MutantIs(Mutant::kReserveAwaitsAllShards)) return;
  timer_ = parts_.front().at.leader_client->stalls()->StartTimer(
      [self = shared_from_this()] { self->OnLate(); });
}

void MultiReserve::OnLate() {
  timer_ = 0;
  is_late_ = true;
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (progress_[i].is_asked || progress_[i].is_reserving) ReportStall(i);
  }
  if (phase_ == Phase::kAsking) return PassOverLateProspects();
  // A repeat gets all the jobs of its first call, or fails.
  if (Count([](const Progress& part) { return part.prospect.remembers; }) > 0) {
    is_late_ = false;
  } else if (Count([](const Progress& part) { return HasGrants(part.answer); }) > 0) {
    Reserved();
  } else if (!request_.request.has_digest() && !cancelled_) {
    Ask(Patience::kShort);
  }
}

void MultiReserve::ReportStall(size_t part) {
  const LeaderClientOnLoop& at = parts_[part].at;
  at.loop->Post([stalls = at.leader_client->stalls()] { stalls->Report(); });
}

// --- What there is.

void MultiReserve::Ask(Patience patience) {
  BeginStep(Phase::kAsking);
  patience_ = request_.request.has_digest() ? Patience::kLong : patience;
  status_ = why_passed_over_ = absl::OkStatus();
  const bool may_skip =
      parts_.size() > 1 && !request_.give_back && !MutantIs(Mutant::kReserveAwaitsAllShards);
  const int64_t skip_after = !may_skip                      ? INT64_MAX
                             : patience_ == Patience::kLong ? kLongStallMicros
                                                            : 0;
  for (size_t i = 0; i < parts_.size(); ++i) {
    const bool is_reserving = progress_[i].is_reserving;
    progress_[i] = {.is_asked = !is_reserving, .is_reserving = is_reserving};
    if (is_reserving) continue;
    parts_[i].at.loop->Post([self = shared_from_this(), i, step = step_, skip_after] {
      const auto done = [self, i, step](absl::StatusOr<Prospect> prospect) {
        self->OnHome([i, step, prospect = std::move(prospect)](MultiReserve* on_home) mutable {
          if (step == on_home->step_) on_home->ProspectCame(i, std::move(prospect));
        });
      };
      const Part& part = self->parts_[i];
      LeaderClient* const shard = part.at.leader_client;
      if (shard->stalls()->IsStalledFor(skip_after)) return done(NoResponseFrom(part));
      shard->reader()->AskProspect(
          {.queues = part.queues, .max = self->request_.max, .request = self->request_.request},
          done);
    });
  }
  Count(&Progress::is_asked) > 0 ? StartTimer() : Asked();
}

void MultiReserve::ProspectCame(size_t part, absl::StatusOr<Prospect> prospect) {
  // The shard would lease only these jobs, and they come first.
  if (prospect.ok() && prospect->set_aside > 0 && request_.knows_waits) {
    prospect->offer.heads.assign(prospect->set_aside, Offer::Head());
  }
  progress_[part].is_asked = false;
  if (prospect.ok()) {
    progress_[part].prospect = *std::move(prospect);
  } else if (absl::IsUnavailable(prospect.status()) && !request_.give_back) {
    progress_[part].is_passed_over = true;
    why_passed_over_.Update(prospect.status());
    ReportStall(part);
  } else {
    status_.Update(prospect.status());
  }
  if (Count(&Progress::is_asked) == 0) return Asked();
  if (is_late_) PassOverLateProspects();
}

// Only if another shard has answered, or there would be nothing to do instead.
void MultiReserve::PassOverLateProspects() {
  const size_t answered = Count([](const Progress& part) {
    return !part.is_asked && !part.is_passed_over && !part.is_reserving;
  });
  const bool can_go_on = !request_.request.has_digest() &&
                         (patience_ == Patience::kShort ||
                          home_->MonotonicMicros() < deadline_micros_ || CountOffering() > 0);
  if (answered == 0 || !can_go_on) return;
  patience_ = Patience::kShort;
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (!std::exchange(progress_[i].is_asked, false)) continue;
    progress_[i].is_passed_over = true;
    why_passed_over_.Update(NoResponseFrom(parts_[i]));
  }
  Asked();
}

void MultiReserve::Asked() {
  if (cancelled_) return Finish(NothingReady());
  if (!status_.ok()) return Finish(FailedResult(status_));
  const std::vector<uint32_t> shares = Shares();
  const bool any = std::any_of(shares.begin(), shares.end(), [](uint32_t n) { return n > 0; });
  if (any) return Reserve(shares);
  if (request_.give_back) return Finish(NothingReady());
  if (Count(&Progress::is_reserving) > 0) return WaitForOffers();
  const size_t passed_over = Count(&Progress::is_passed_over);
  if (passed_over == parts_.size() || home_->MonotonicMicros() >= deadline_micros_) {
    if (passed_over == 0) return Finish(NothingReady());
    if (patience_ == Patience::kShort) return Ask(Patience::kLong);
    return Finish(FailedResult(why_passed_over_));
  }
  if (parts_.size() == 1) return ReserveFromOne();
  WaitForOffers();
}

size_t MultiReserve::CountOffering() const {
  return Count([](const Progress& part) { return !part.prospect.offer.heads.empty(); });
}

std::vector<uint32_t> MultiReserve::Shares() const {
  std::vector<uint32_t> shares(parts_.size());
  if (Count([](const Progress& part) { return part.prospect.remembers; }) > 0) {
    for (size_t i = 0; i < parts_.size(); ++i) {
      if (progress_[i].prospect.remembers) shares[i] = request_.max;
    }
    return shares;
  }
  if (request_.give_back) return shares;
  struct Head {
    uint32_t priority;
    size_t turn;  // 0 if the older job comes first
    Offer::Head head;
    size_t part;
    auto operator<=>(const Head&) const = default;
  };
  const bool takes_turns =
      !MutantIs(Mutant::kQueuesTakeNoTurns) &&
      Count([](const Progress& part) { return part.prospect.takes_turns; }) > 0;
  const size_t offering = CountOffering();
  std::vector<Head> heads;
  for (size_t i = 0, place = 0; i < parts_.size(); ++i) {
    const std::vector<Offer::Head>& own = progress_[i].prospect.offer.heads;
    if (own.empty()) continue;
    const size_t first_turn = (place++ + offering - request_.turn % offering) % offering;
    for (size_t n = 0, turn = first_turn; n < own.size(); ++n, turn += offering) {
      if (n > 0 && own[n].priority != own[n - 1].priority) turn = first_turn;
      heads.push_back({own[n].priority, takes_turns ? turn : 0, own[n], i});
    }
  }
  std::sort(heads.begin(), heads.end());
  if (heads.size() > request_.max) heads.resize(request_.max);
  ReserveBudget budget;
  for (const Head& head : heads) {
    if (!budget.Take(head.head.payload_size_bytes)) break;
    ++shares[head.part];
  }
  return shares;
}

// --- Waiting.

void MultiReserve::ReserveFromOne() {
  BeginStep(Phase::kReserving);
  waiting_ = request_.wait > absl::ZeroDuration();
  ReserveFrom(0, request_.max, request_.wait);
}

// While a late reserve is in flight, this goes on past the deadline.
void MultiReserve::WaitForOffers() {
  BeginStep(Phase::kWaiting);
  refusal_ = ExecuteResult();
  const size_t reserving = Count(&Progress::is_reserving);
  left_ = is_draining_ ? 0 : parts_.size() - reserving;
  waiting_ = left_ > 0;
  const int64_t now = home_->MonotonicMicros();
  waits_until_micros_ = std::max(deadline_micros_, reserving > 0 ? now + kLongStallMicros : 0);
  for (size_t i = 0; i < parts_.size() && waiting_; ++i) {
    if (progress_[i].is_reserving) continue;
    ReserveRequest request = request_;
    request.queues = parts_[i].queues;
    request.wait = std::max(request.wait, absl::Microseconds(waits_until_micros_ - now));
    WaiterPtr waiter =
        MakeWaiter(id_, std::move(request), waits_until_micros_,
                   [self = shared_from_this(), step = step_](ExecuteResult result) {
                     self->OnHome([step, result = std::move(result)](MultiReserve* on_home) {
                       if (step == on_home->step_) on_home->OfferCame(result);
                     });
                   });
    waiter->offer_only = true;
    // A stalled shard may offer jobs that it cannot lease.
    parts_[i].at.loop->Post([to = parts_[i].at.leader_client, waiter = std::move(waiter),
                             is_stalled = progress_[i].is_passed_over]() mutable {
      if (!is_stalled) return to->WaitForOffer(std::move(waiter));
      to->stalls()->AwaitRecovery(waiter->id, [done = std::move(waiter->done)]() mutable {
        std::move(done)(ExecuteResult());
      });
    });
  }
}

// Every part answers each round exactly once; the first one ends the waiting of the others.
void MultiReserve::OfferCame(const ExecuteResult& result) {
  if (refusal_.status.ok() && !result.status.ok()) refusal_ = result;
  if (waiting_) {
    if (result.outcome.code == OutcomeCode::kNothingReady) {
      is_draining_ = home_->MonotonicMicros() < waits_until_micros_;
      WaitNoMore();
    }
    EndWaiting();
  }
  if (--left_ > 0) return;
  if (!refusal_.status.ok()) return Finish(std::move(refusal_));
  Ask(Patience::kShort);  // which finds something, or that the deadline has passed
}

// A wait has ended by itself: the deadline has come, or the node drains.
void MultiReserve::WaitNoMore() {
  deadline_micros_ = std::min(deadline_micros_, home_->MonotonicMicros());
}

// A late reserve goes on, unless nobody wants its jobs.
void MultiReserve::EndWaiting() {
  waiting_ = false;
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (progress_[i].is_reserving && !cancelled_) continue;
    const LeaderClientOnLoop& at = parts_[i].at;
    at.loop->Post([id = id_, to = at.leader_client] { to->CancelReserve(id); });
  }
}

// --- Reserving.

// Asking and reserving share one timer, or a slow shard could use up two.
void MultiReserve::Reserve(const std::vector<uint32_t>& shares) {
  const uint64_t running = std::exchange(timer_, 0);
  BeginStep(Phase::kReserving);
  timer_ = running;
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (shares[i] > 0) ReserveFrom(i, shares[i], absl::ZeroDuration());
  }
  if (timer_ == 0) StartTimer();
}

void MultiReserve::ReserveFrom(size_t part, uint32_t max, absl::Duration wait) {
  ReserveRequest request = request_;
  request.queues = parts_[part].queues;
  // The shards have used the remainder, so the same queue would always come first in this one.
  if (const size_t offering = CountOffering(); offering > 1) {
    request.turn = static_cast<uint32_t>(request.turn / offering + 1);
  }
  request.max = max;
  request.wait = wait;
  progress_[part].is_reserving = true;
  progress_[part].reserved_in = step_;
  parts_[part].at.loop->Post([self = shared_from_this(), part,
                              request = std::move(request)]() mutable {
    self->parts_[part].at.leader_client->Reserve(MakeWaiter(
        self->id_, std::move(request), self->deadline_micros_, [self, part](ExecuteResult result) {
          self->OnHome([part, result = std::move(result),
                        now = self->home_->MonotonicMicros()](MultiReserve* on_home) mutable {
            on_home->AnswerCame(part, std::move(result), now);
          });
        }));
  });
}

void MultiReserve::AnswerCame(size_t part, ExecuteResult answer, int64_t at_micros) {
  Progress& progress = progress_[part];
  progress.is_reserving = false;
  if (phase_ > Phase::kReserving) {
    if (HasGrants(answer) && !IsReplay(answer)) give_back_(answer.outcome);
    return;
  }
  const bool is_awaited = progress.reserved_in == step_;
  if (!is_awaited && HasEndedLease(answer) && !IsReplay(answer)) {
    Outcome ended;
    ended.grants = TakeEndedLeases(&answer);
    give_back_(ended);
  }
  const bool has_grants = HasGrants(answer);
  const absl::Status status = answer.status;
  if (is_awaited || has_grants) {
    progress.answer = std::move(answer);
    progress.answered_micros = at_micros;
  }
  const size_t awaited =
      Count([this](const Progress& one) { return one.is_reserving && one.reserved_in == step_; });
  if (is_awaited) {
    if (awaited == 0 || (is_late_ && has_grants)) Reserved();
    return;
  }
  // The reserve has gone on without this part.
  if (absl::IsUnknown(status)) undecided_ = status;
  if (waiting_) EndWaiting();
  if (has_grants) return Reserved();
  progress.is_passed_over = true;
  why_passed_over_.Update(status.ok() ? NoResponseFrom(parts_[part]) : status);
  if (phase_ == Phase::kWaiting && left_ == 0) Ask(Patience::kShort);
}

void MultiReserve::Reserved() {
  if (std::exchange(waiting_, false)) WaitNoMore();
  const bool repeated = Count([this](const Progress& part) { return IsReplay(part.answer); }) > 0;
  size_t granted = 0;
  for (Progress& part : progress_) {
    if (!HasGrants(part.answer) || IsReplay(part.answer)) continue;
    // Nobody wants them, the request was given others before, or a late part has filled it.
    const size_t more = part.answer.outcome.grants.size();
    if (cancelled_ || request_.give_back || repeated ||
        (granted > 0 && granted + more > request_.max)) {
      give_back_(std::exchange(part.answer, {}).outcome);
    } else {
      granted += more;
    }
  }
  if (cancelled_) return Finish(NothingReady());
  if (Count([](const Progress& part) { return HasGrants(part.answer); }) > 0) {
    return repeated ? Confirm() : Finish(TakeGrants());
  }
  // That a shard may have leased jobs counts more than that another has not.
  auto failed = std::ranges::find_if(
      progress_, [](const Progress& part) { return absl::IsUnknown(part.answer.status); });
  if (failed == progress_.end())
    failed = std::ranges::find_if(progress_, HasFailed, &Progress::answer);
  if (failed != progress_.end()) return Finish(std::move(failed->answer));
  if (repeated) return FinishReplayed();
  // A wait may have been for nothing because an earlier call with this id got the job.
  if (parts_.size() == 1 && request_.wait == absl::ZeroDuration()) return Finish(NothingReady());
  Ask(Patience::kShort);  // others were faster, or the wait is over
}

// --- Repeating.

bool MultiReserve::IsReplay(const ExecuteResult& answer) const {
  return request_.request.has_digest() && answer.outcome.replayed;
}

// The caller that was answered first may be gone, and its jobs on their way back. A touch under the
// identity of that return either comes first, and then the jobs stay, or tells that they went.
// A caller that gives them back itself wants none of them, whoever asked meanwhile.
void MultiReserve::Confirm() {
  BeginStep(Phase::kConfirming);
  refusal_ = ExecuteResult();
  left_ = Count([](const Progress& part) { return HasGrants(part.answer); });
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (!HasGrants(progress_[i].answer)) continue;
    const std::vector<Grant>& grants = progress_[i].answer.outcome.grants;
    SendConfirmation(
        i, request_.give_back ? ReturnCommand(grants) : ConfirmingTouch(grants, request_.request));
  }
}

void MultiReserve::SendConfirmation(size_t part, const Command& command) {
  // The leader's time in the reply is no earlier than this.
  progress_[part].answered_micros = home_->MonotonicMicros();
  Submission submission;
  submission.command = EncodeCommand(command);
  submission.done = [self = shared_from_this(), part,
                     is_once = command.request.has_digest()](ExecuteResult result) {
    self->OnHome([part, is_once, result = std::move(result)](MultiReserve* on_home) mutable {
      if (!is_once || !result.outcome.replayed) return on_home->Confirmed(part, std::move(result));
      // An earlier repeat or the return came first, so this touch renewed nothing. That race is
      // decided now, and a touch without an identity finds exactly the leases that stayed.
      on_home->SendConfirmation(
          part, ConfirmingTouch(on_home->progress_[part].answer.outcome.grants, {}));
    });
  };
  parts_[part].at.loop->Post([leader_client = parts_[part].at.leader_client,
                              submission = std::move(submission)]() mutable {
    leader_client->Submit(std::move(submission));
  });
}

void MultiReserve::Confirmed(size_t part, ExecuteResult confirmation) {
  const bool known = confirmation.status.ok() && !confirmation.outcome.items.empty();
  if (known) {
    KeepConfirmed(confirmation, &progress_[part].answer);
  } else if (refusal_.status.ok() && refusal_.outcome.code == OutcomeCode::kOk) {
    refusal_ = std::move(confirmation);
  }
  if (--left_ > 0) return;
  const bool refused = !refusal_.status.ok() || refusal_.outcome.code != OutcomeCode::kOk;
  if (refused) return Finish(std::move(refusal_));
  FinishReplayed();
}

ExecuteResult MultiReserve::TakeGrants() {
  const int64_t now = home_->MonotonicMicros();
  std::vector<ExecuteResult> answers;
  for (Progress& part : progress_) {
    if (!HasGrants(part.answer)) continue;
    if (!MutantIs(Mutant::kLeaseTimeStandsStill)) {
      part.answer.now = part.answer.now + LogDuration::Micros(now - part.answered_micros);
    }
    answers.push_back(std::move(part.answer));
  }
  return MergeGrants(std::move(answers));
}

void MultiReserve::FinishReplayed() {
  ExecuteResult all = TakeGrants();
  all.outcome.replayed = true;
  Finish(std::move(all));
}

void MultiReserve::Finish(ExecuteResult result) {
  BeginStep(Phase::kDone);
  // Any other error would promise that nothing was leased.
  if (!result.status.ok() && !undecided_.ok()) result = FailedResult(undecided_);
  cancelled_ = true;
  if (Count(&Progress::is_reserving) > 0) EndWaiting();
  std::move(done_)(std::move(result));
}

}  // namespace holdfast
