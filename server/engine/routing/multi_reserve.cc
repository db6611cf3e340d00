#include "server/engine/routing/multi_reserve.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/failed_result.h"
#include "server/engine/hand_out.h"
#include "server/engine/routing/multi_reserve_answers.h"
#include "server/engine/shard/answers.h"

namespace holdfast {
namespace {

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

bool IsUndecided(const ExecuteResult& answer) { return absl::IsUnknown(answer.status); }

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
      done_(std::move(done)) {}

template <class Step>
void MultiReserve::OnHome(Step step) {
  home_->Post([self = shared_from_this(), step = std::move(step)]() mutable { step(self.get()); });
}

void MultiReserve::Start() {
  OnHome([](MultiReserve* self) {
    const absl::Duration wait = std::min(self->request_.wait, absl::Hours(24 * 365));
    self->deadline_micros_ = self->home_->MonotonicMicros() + absl::ToInt64Microseconds(wait);
    // One shard looks for what it remembers itself.
    const bool at_once = self->parts_.size() == 1 && !self->request_.give_back;
    at_once ? self->ReserveFromOne() : self->Ask();
  });
}

void MultiReserve::Cancel() {
  OnHome([](MultiReserve* self) {
    self->cancelled_ = true;
    if (self->waiting_) self->EndWaiting();
  });
}

// --- What there is.

void MultiReserve::Ask() {
  left_ = parts_.size();
  status_ = absl::OkStatus();
  passed_over_ = 0;
  why_passed_over_ = absl::OkStatus();
  prospects_.assign(parts_.size(), Prospect());
  for (size_t i = 0; i < parts_.size(); ++i) {
    parts_[i].at.loop->Post([self = shared_from_this(), i] {
      const Part& part = self->parts_[i];
      const bool is_remote = part.at.leader_client->IsRemote();
      part.at.leader_client->reader()->AskProspect(
          {.queues = part.queues, .max = self->request_.max, .request = self->request_.request},
          [self, i, is_remote](absl::StatusOr<Prospect> prospect) {
            self->OnHome(
                [i, is_remote, prospect = std::move(prospect)](MultiReserve* on_home) mutable {
                  on_home->ProspectCame(i, is_remote, std::move(prospect));
                });
          });
    });
  }
}

// Only a remote shard is passed over. A local replica that cannot answer could still offer its
// jobs, and the reserve would go round in circles.
void MultiReserve::ProspectCame(size_t part, bool is_remote, absl::StatusOr<Prospect> prospect) {
  if (prospect.ok()) {
    prospects_[part] = *std::move(prospect);
  } else if (is_remote && absl::IsUnavailable(prospect.status()) &&
             !request_.request.has_digest()) {
    ++passed_over_;
    why_passed_over_.Update(prospect.status());
  } else {
    status_.Update(prospect.status());
  }
  if (--left_ == 0) Asked();
}

void MultiReserve::Asked() {
  if (cancelled_) return Finish(NothingReady());
  if (!status_.ok()) return Finish(FailedResult(status_));
  if (passed_over_ == parts_.size()) return Finish(FailedResult(why_passed_over_));
  const std::vector<uint32_t> shares = Shares();
  const bool any = std::any_of(shares.begin(), shares.end(), [](uint32_t n) { return n > 0; });
  if (any) return Reserve(shares);
  if (request_.give_back) return Finish(NothingReady());
  if (home_->MonotonicMicros() >= deadline_micros_) {
    return Finish(passed_over_ == 0 ? NothingReady() : FailedResult(why_passed_over_));
  }
  if (parts_.size() == 1) return ReserveFromOne();
  WaitForOffers();
}

std::vector<uint32_t> MultiReserve::Shares() const {
  std::vector<uint32_t> shares(parts_.size());
  const auto remembers = [](const Prospect& prospect) { return prospect.remembers; };
  if (std::any_of(prospects_.begin(), prospects_.end(), remembers)) {
    for (size_t i = 0; i < parts_.size(); ++i) {
      if (prospects_[i].remembers) shares[i] = request_.max;
    }
    return shares;
  }
  if (request_.give_back) return shares;
  struct Head {
    Offer::Head head;
    size_t part;
    auto operator<=>(const Head&) const = default;
  };
  std::vector<Head> heads;
  for (size_t i = 0; i < parts_.size(); ++i) {
    for (const Offer::Head& head : prospects_[i].offer.heads) heads.push_back({head, i});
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
  waiting_ = request_.wait > absl::ZeroDuration();
  answers_.assign(1, ExecuteResult());
  left_ = 1;
  ReserveFrom(0, request_.max, request_.wait);
}

void MultiReserve::WaitForOffers() {
  const uint64_t round = ++round_;
  waiting_ = true;
  refusal_ = ExecuteResult();
  left_ = parts_.size();
  for (const Part& part : parts_) {
    ReserveRequest request = request_;
    request.queues = part.queues;
    part.at.loop->Post([self = shared_from_this(), to = part.at.leader_client, round,
                        request = std::move(request)]() mutable {
      WaiterPtr waiter =
          MakeWaiter(self->id_, std::move(request), self->deadline_micros_,
                     [self, round](ExecuteResult result) {
                       self->OnHome([round, result = std::move(result)](MultiReserve* on_home) {
                         on_home->OfferCame(round, result);
                       });
                     });
      waiter->offer_only = true;
      to->WaitForOffer(std::move(waiter));
    });
  }
}

// Every part answers each round exactly once; the first one ends the waiting of the others.
void MultiReserve::OfferCame(uint64_t round, const ExecuteResult& result) {
  if (round != round_) return;
  if (refusal_.status.ok() && !result.status.ok()) refusal_ = result;
  if (waiting_) {
    if (result.outcome.code == OutcomeCode::kNothingReady) WaitNoMore();
    EndWaiting();
  }
  if (--left_ > 0) return;
  if (!refusal_.status.ok()) return Finish(std::move(refusal_));
  Ask();  // which finds something, or that the deadline has passed
}

// A wait has ended by itself: the deadline has come, or the node drains.
void MultiReserve::WaitNoMore() {
  deadline_micros_ = std::min(deadline_micros_, home_->MonotonicMicros());
}

void MultiReserve::EndWaiting() {
  waiting_ = false;
  for (const Part& part : parts_) {
    part.at.loop->Post([self = shared_from_this(), leader_client = part.at.leader_client] {
      leader_client->CancelReserve(self->id_);
    });
  }
}

// --- Reserving.

void MultiReserve::Reserve(const std::vector<uint32_t>& shares) {
  status_ = absl::OkStatus();
  answers_.assign(parts_.size(), ExecuteResult());
  left_ = static_cast<size_t>(
      std::count_if(shares.begin(), shares.end(), [](uint32_t n) { return n > 0; }));
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (shares[i] > 0) ReserveFrom(i, shares[i], absl::ZeroDuration());
  }
}

void MultiReserve::ReserveFrom(size_t part, uint32_t max, absl::Duration wait) {
  ReserveRequest request = request_;
  request.queues = parts_[part].queues;
  request.max = max;
  request.wait = wait;
  parts_[part].at.loop->Post([self = shared_from_this(), part,
                              request = std::move(request)]() mutable {
    self->parts_[part].at.leader_client->Reserve(MakeWaiter(
        self->id_, std::move(request), self->deadline_micros_, [self, part](ExecuteResult result) {
          self->OnHome([part, result = std::move(result)](MultiReserve* on_home) mutable {
            on_home->answers_[part] = std::move(result);
            if (--on_home->left_ == 0) on_home->Reserved();
          });
        }));
  });
}

void MultiReserve::Reserved() {
  if (std::exchange(waiting_, false)) WaitNoMore();
  const bool repeated = std::any_of(answers_.begin(), answers_.end(),
                                    [this](const ExecuteResult& a) { return IsReplay(a); });
  for (ExecuteResult& answer : answers_) {
    // Nobody wants them, or the request was given others before.
    const bool unwanted = cancelled_ || request_.give_back || repeated;
    if (HasGrants(answer) && !IsReplay(answer) && unwanted) {
      give_back_(answer.outcome);
      answer = ExecuteResult();
    }
  }
  if (cancelled_) return Finish(NothingReady());
  if (std::any_of(answers_.begin(), answers_.end(), HasGrants)) {
    return repeated ? Confirm() : Finish(MergeGrants(std::move(answers_)));
  }
  // That a shard may have leased jobs counts more than that another has not.
  auto failure = std::find_if(answers_.begin(), answers_.end(), IsUndecided);
  if (failure == answers_.end()) {
    failure = std::find_if(answers_.begin(), answers_.end(), HasFailed);
  }
  if (failure != answers_.end()) return Finish(std::move(*failure));
  if (repeated) return FinishReplayed();
  // A wait may have been for nothing because an earlier call with this id got the job.
  if (parts_.size() == 1 && request_.wait == absl::ZeroDuration()) return Finish(NothingReady());
  Ask();  // others were faster, or the wait is over
}

// --- Repeating.

bool MultiReserve::IsReplay(const ExecuteResult& answer) const {
  return request_.request.has_digest() && answer.outcome.replayed;
}

// The caller that was answered first may be gone, and its jobs on their way back. A touch under the
// identity of that return either comes first, and then the jobs stay, or tells that they went.
// A caller that gives them back itself wants none of them, whoever asked meanwhile.
void MultiReserve::Confirm() {
  refusal_ = ExecuteResult();
  left_ = static_cast<size_t>(std::count_if(answers_.begin(), answers_.end(), HasGrants));
  for (size_t i = 0; i < parts_.size(); ++i) {
    if (!HasGrants(answers_[i])) continue;
    const std::vector<Grant>& grants = answers_[i].outcome.grants;
    SendConfirmation(
        i, request_.give_back ? ReturnCommand(grants) : ConfirmingTouch(grants, request_.request));
  }
}

void MultiReserve::SendConfirmation(size_t part, const Command& command) {
  Submission submission;
  submission.command = EncodeCommand(command);
  submission.done = [self = shared_from_this(), part,
                     is_once = command.request.has_digest()](ExecuteResult result) {
    self->OnHome([part, is_once, result = std::move(result)](MultiReserve* on_home) mutable {
      if (!is_once || !result.outcome.replayed) return on_home->Confirmed(part, std::move(result));
      // An earlier repeat or the return came first, so this touch renewed nothing. That race is
      // decided now, and a touch without an identity finds exactly the leases that stayed.
      on_home->SendConfirmation(part, ConfirmingTouch(on_home->answers_[part].outcome.grants, {}));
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
    KeepConfirmed(confirmation, &answers_[part]);
  } else if (refusal_.status.ok() && refusal_.outcome.code == OutcomeCode::kOk) {
    refusal_ = std::move(confirmation);
  }
  if (--left_ > 0) return;
  const bool refused = !refusal_.status.ok() || refusal_.outcome.code != OutcomeCode::kOk;
  if (refused) return Finish(std::move(refusal_));
  FinishReplayed();
}

void MultiReserve::FinishReplayed() {
  ExecuteResult all = MergeGrants(std::move(answers_));
  all.outcome.replayed = true;
  Finish(std::move(all));
}

void MultiReserve::Finish(ExecuteResult result) { std::move(done_)(std::move(result)); }

}  // namespace holdfast
