#include "server/engine/routing/leader_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/mutant.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/forward_codec.h"
#include "server/engine/routing/late_grants.h"
#include "server/engine/shard/answers.h"
#include "server/engine/shard/shard_leadership.h"

namespace holdfast {
namespace {

constexpr int64_t kWatchMicros = 250'000;
// Failed requests are retried much sooner, so an older failure is not why a command still waits.
constexpr int64_t kSetbackExplainsMicros = 1'000'000;
// Ends a session that is not used; opening another costs one command.
constexpr LogDuration kSessionIdle = LogDuration::Seconds(60);
// A session that has been idle this long is replaced before it can end. An ended one refuses its
// commands in the log, where later commands with request ids would pass them.
constexpr int64_t kSessionTrustedMicros = 30'000'000;
// From the oldest sequence without an answer to the newest. Below the default of
// Settings::session_outcomes_max; where that is smaller the shard refuses, and it is tried again.
constexpr uint64_t kWindow = 4000;

}  // namespace

LeaderClient::LeaderClient(const Options& options, const Parts& parts)
    : options_(options),
      parts_(parts),
      return_path_([this](const Command& command) { SubmitReturn(command); }),
      stalls_(parts.executor, [this](StallWatch::ProbeDone done) { Probe(std::move(done)); }),
      reader_({.shard = options.shard, .self = options.self},
              {.executor = parts.executor, .shard = parts.shard, .forwarder = parts.forwarder}),
      watcher_({.shard = options.shard,
                .node = parts.holders->node(),
                .waiters_max = options.reserves_max},
               {.executor = parts.executor, .forwarder = parts.forwarder}),
      facts_(options.shard, {.executor = parts.executor,
                             .forwarder = parts.forwarder,
                             .holders = parts.holders,
                             .on_lost = parts.on_lost}),
      notifier_(options.shard, parts.executor, parts.forwarder) {}

FeatureLevel LeaderClient::level() const {
  const FeatureLevel own = std::max(parts_.shard->machine().level(), kOldestServedLevel);
  return role_.is_placed && !parts_.shard->leading() ? std::max(own, facts_.level()) : own;
}

// --- Commands.

void LeaderClient::Submit(Submission submission) {
  CHECK(parts_.executor->IsCurrent());
  // A leader of an older version might not decode it. The cluster's level counts even if the shard
  // has not applied it yet, or this node has no replica.
  FitToLevel(std::max(level(), parts_.shard->proposer().level()), &submission.command);
  submission.ticket = ++calls_made_;
  if (parts_.shard->leading() && calls_.empty()) return parts_.shard->Submit(std::move(submission));
  Begin(std::move(submission));
}

// Not at once: while leadership is handed over it would only come back again.
void LeaderClient::Return(Submission submission) {
  Interrupt();
  Keep(std::move(submission));
}

void LeaderClient::Begin(Submission submission) {
  // The leader would reject it too. But it would be tried again, and hold up the raise behind it.
  const FeatureLevel coming =
      std::max(parts_.shard->machine().level(), parts_.shard->proposer().level());
  if (const absl::Status taken = CheckTakenAtLevel(coming, submission.command); !taken.ok()) {
    return std::move(submission.done)(FailedResult(taken));
  }
  if (stalls_.CommitsNothingFor(options_.wait_micros)) {
    return std::move(submission.done)(FailedResult(absl::UnavailableError(
        absl::StrCat("shard ", options_.shard.value(), " has stopped committing commands",
                     obstacle_.empty() ? "" : ": ", obstacle_))));
  }
  Keep(std::move(submission));
  Pump();
}

void LeaderClient::Keep(Submission submission) {
  if (stopped_) {
    return std::move(submission.done)(FailedResult(absl::UnavailableError("the node is stopping")));
  }
  if (!obstacle_.empty() && leader_ == ReplicaId()) {
    return std::move(submission.done)(FailedResult(Undecided(Call())));
  }
  uint64_t number = MutantIs(Mutant::kStreamOvertakes) ? 0 : submission.ticket;
  if (number == 0) number = ++calls_made_;
  Call& call = calls_[number];
  call.command = std::move(submission.command);
  call.done = std::move(submission.done);
  call.permit = std::move(submission.permit);
  call.deadline_micros = parts_.executor->MonotonicMicros() + options_.wait_micros;
  unsent_.insert(number);
  WatchDeadlines();
}

void LeaderClient::OnLeader(ReplicaId leader) {
  CHECK(parts_.executor->IsCurrent());
  reader_.OnLeader(leader);
  const bool was_remote = IsRemote();
  if (std::exchange(leader_, leader) != leader) {
    interrupted_ = true;
    paused_ = false;
    if (leader != ReplicaId()) stalls_.OnNewLeader();
  }
  FollowLeader(was_remote);
  if (leader == ReplicaId()) return;
  opening_ = false;
  // What another one was asked may have been executed, or may yet be.
  for (auto& [number, call] : calls_) {
    if (!call.is_sent || call.sent_to == leader) continue;
    call.maybe_executed = true;
    call.is_sent = false;
    --in_flight_;
    unsent_.insert(number);
  }
  Pump();
}

void LeaderClient::SetObstacle(const std::string& why) {
  CHECK(parts_.executor->IsCurrent());
  obstacle_ = why;
  reader_.SetObstacle(why);
  if (why.empty() || leader_ != ReplicaId()) return;
  std::vector<uint64_t> refused;
  for (const auto& [number, call] : calls_) {
    if (!call.is_sent && !call.maybe_executed) refused.push_back(number);
  }
  for (const uint64_t number : refused) {
    // Answering one may have ended others.
    const auto it = calls_.find(number);
    if (it != calls_.end()) Finish(it, FailedResult(Undecided(it->second)));
  }
  // Other nodes may have a leader, and jobs. So the waiting reserves ask again, and are refused.
  watcher_.OfferToAll();
  parts_.shard->waiting()->OfferToAll();
}

void LeaderClient::SetRole(const ShardRole& role) {
  given_role_ = role;
  FollowRole();
}

void LeaderClient::SetFailingNodes(const std::set<NodeId>& nodes) {
  if (nodes.empty() && failing_.empty()) return;
  failing_ = nodes;
  FollowRole();
  if (failing_.contains(parts_.holders->node()) && IsRemote()) parts_.shard->EndWaitsForDisk();
}

void LeaderClient::FollowRole() {
  ShardRole role = given_role_;
  if (failing_.contains(parts_.holders->node()) && !MutantIs(Mutant::kSickNodeReadsItself)) {
    role.is_placed = true;
    role.has_copy = false;
  }
  if (role == role_) return;
  const bool was_remote = IsRemote();
  role_ = std::move(role);
  if (role_.is_placed) parts_.holders->ExpectRepeats();
  reader_.SetRole(role_);
  FollowLeader(was_remote);
}

// A reserve needs both a commit and a read.
void LeaderClient::Probe(StallWatch::ProbeDone done) {
  Submission submission;
  submission.command =
      EncodeCommand(IdleCommand({options_.shard}, parts_.shard->queries()->shard_count()));
  submission.done = [this, done = std::move(done)](const ExecuteResult& result) mutable {
    stalls_.NoteCommit(result.status);
    if (!result.status.ok()) return std::move(done)(result.status);
    reader_.AskProspect({.queues = {"probe"}},
                        [done = std::move(done)](const absl::StatusOr<Prospect>& prospect) mutable {
                          std::move(done)(prospect.status());
                        });
  };
  Keep(std::move(submission));
  Pump();
}

// After a change of the leader or the role. A waiter moves by an offer: it asks the leader again,
// and then waits in the right place. A former leader's watches end the same way.
void LeaderClient::FollowLeader(bool was_remote) {
  const ReplicaId remote = IsRemote() && !stopped_ ? leader_ : ReplicaId();
  if (was_remote && !IsRemote()) watcher_.OfferToAll();
  if (!was_remote && IsRemote()) parts_.shard->waiting()->OfferToAll();
  watcher_.OnLeader(remote);
  facts_.OnLeader(remote);
}

void LeaderClient::OnLeading() {
  // A ping may have named the leader of a later term already, and would not do so again.
  if (leader_ != options_.self && leader_ != ReplicaId()) return;
  OnLeader(options_.self);
}

void LeaderClient::OnLeaseEnded(const EndedLease& lease) {
  if (lease.holder.none() || parts_.forwarder == nullptr) return;
  if (!role_.is_placed && !failing_.contains(lease.holder.node)) return;
  notifier_.Add(lease, parts_.shard->machine().LostIncarnation(lease.holder.node));
}

void LeaderClient::Pump() {
  // From the shard's callbacks it may be called while it runs.
  if (std::exchange(pumping_, true)) return;
  for (const ReserveId id : std::exchange(returned_, {})) TryReserve(id);
  while (!unsent_.empty() && MaySend()) {
    if (!Send(calls_.find(*unsent_.begin()))) break;
  }
  pumping_ = false;
}

void LeaderClient::PumpLater() {
  if (std::exchange(pump_later_, true)) return;
  parts_.executor->RunAt(parts_.executor->MonotonicMicros() + options_.retry_micros, [this] {
    pump_later_ = false;
    paused_ = false;
    Pump();
  });
}

// Begins the next chain once the last one has no command in flight.
bool LeaderClient::MaySend() {
  if (leader_ == ReplicaId() || paused_) return false;
  // What this node proposed as the leader is older, and may yet come back.
  if ((!parts_.shard->leading() || IsRemote()) && parts_.shard->proposer().HasTicketInFlight()) {
    PumpLater();
    return false;
  }
  if (interrupted_) {
    if (in_flight_ > 0) return false;
    interrupted_ = false;
    ++link_.chain;
    link_.position = 0;
  }
  return in_flight_ < options_.in_flight_max;
}

ChainLink LeaderClient::NextLink() {
  if (leader_ == options_.self || MutantIs(Mutant::kStreamOvertakes)) return {};
  if (link_.sender == 0) {
    link_.sender = options_.self.value() * 0x9e3779b97f4a7c15 +
                   static_cast<uint64_t>(parts_.executor->WallMicros());
  }
  const ChainLink link = link_;
  ++link_.position;
  return link;
}

// False: not now. It will be pumped again when that may have changed.
bool LeaderClient::Send(Calls::iterator it) {
  const uint64_t number = it->first;
  Call* const call = &it->second;
  const bool here = leader_ == options_.self;
  if (here && !parts_.shard->leading()) return false;
  if (here && !call->maybe_executed) {
    Submission submission;
    submission.command = std::move(call->command);
    submission.done = std::move(call->done);
    submission.permit = std::move(call->permit);
    submission.ticket = number;
    LeaveSession(call);
    unsent_.erase(number);
    calls_.erase(number);
    parts_.shard->Submit(std::move(submission));
    return true;
  }
  const bool has_identity = HasRequestIdentity(call->command);
  if (!has_identity && call->maybe_executed && !IsInSession(*call)) {
    // The session in which it may have been executed has ended. In another it might be done twice.
    Finish(it, FailedResult(Undecided(*call)));
    return true;
  }
  if (!has_identity && !Identify(call)) return false;
  RequestIdentity identity;
  if (!has_identity) {
    identity = {.session = session_, .sequence = call->sequence, .floor = *undecided_.begin() - 1};
  }
  unsent_.erase(number);
  ++in_flight_;
  call->is_sent = true;
  call->sent_to = leader_;
  call->sent_micros = parts_.executor->MonotonicMicros();
  if (call->attempt == 0) call->first_sent_micros = call->sent_micros;
  if (!here && call->attempt == 0) forwarded_.store(forwarded() + 1, std::memory_order_relaxed);
  const NodeId asker = role_.is_placed ? parts_.holders->node() : NodeId();
  SendTo(EncodeForwardRequest(call->maybe_executed, call->command, identity, NextLink(), asker),
         [this, number, attempt = ++call->attempt](ExecuteResult result) {
           Answered(number, attempt, std::move(result));
         });
  return true;
}

// Whether it has a number in a session that is still open, as far as is known.
bool LeaderClient::IsInSession(const Call& call) const {
  return session_ != SessionId() && call.session != 0 && call.session == sessions_made_;
}

// Gives it a number in the session; false if there is no session yet, or no room in it.
bool LeaderClient::Identify(Call* call) {
  if (IsInSession(*call)) return true;
  if (undecided_.empty() &&
      parts_.executor->MonotonicMicros() - session_used_micros_ > kSessionTrustedMicros) {
    session_ = SessionId();
  }
  if (session_ == SessionId()) {
    OpenSession();
    return false;
  }
  if (!undecided_.empty() && sequences_made_ + 1 - *undecided_.begin() > kWindow) return false;
  call->session = sessions_made_;
  call->sequence = ++sequences_made_;
  undecided_.insert(call->sequence);
  return true;
}

void LeaderClient::OpenSession() {
  if (std::exchange(opening_, true)) return;
  const std::string command =
      EncodeCommand({.request = {}, .body = OpenSessionCommand{.idle_limit = kSessionIdle}});
  SendTo(EncodeForwardRequest(false, command, {}),
         [this, opening = ++openings_](ExecuteResult result) {
           if (opening != openings_ || session_ != SessionId()) return;
           opening_ = false;
           if (!result.status.ok() || result.outcome.code != OutcomeCode::kOk) return PumpLater();
           session_ = result.outcome.session;
           session_used_micros_ = parts_.executor->MonotonicMicros();
           ++sessions_made_;
           sequences_made_ = 0;
           undecided_.clear();
           Pump();
         });
}

// To the leader, which may be this node's shard.
void LeaderClient::SendTo(std::string request, ExecuteDone done) {
  if (leader_ == options_.self) {
    Submission submission;
    submission.command = std::string(DecodeForwardRequest(request)->command);
    submission.done = [loop = parts_.executor,
                       done = std::move(done)](ExecuteResult result) mutable {
      // At once, or a later command could be submitted before a refusal is seen.
      if (loop->IsCurrent()) return std::move(done)(std::move(result));
      // Payloads that were read from the store come on a reader's thread.
      loop->Post([done = std::move(done), result = std::move(result)]() mutable {
        std::move(done)(std::move(result));
      });
    };
    submission.from_peer = true;
    return parts_.shard->Submit(std::move(submission));
  }
  parts_.forwarder->Forward(
      leader_, options_.shard, std::make_shared<const std::string>(std::move(request)),
      [this, done = std::move(done)](Forwarder::Result result,
                                     std::shared_ptr<const std::string> bytes) mutable {
        if (result != Forwarder::Result::kReplied) NoteSetback("its leader cannot be reached");
        if (result == Forwarder::Result::kNotSent) {
          return std::move(done)(FailedResult(absl::UnavailableError("not sent")));
        }
        if (result == Forwarder::Result::kUnknown) {
          return std::move(done)(FailedResult(absl::UnknownError("the connection broke")));
        }
        ExecuteResult reply = ReadReply(std::move(bytes));
        if (!reply.status.ok()) {
          NoteSetback(absl::StrCat("its leader responds: ", reply.status.message()));
        }
        std::move(done)(std::move(reply));
      });
}

void LeaderClient::NoteSetback(std::string why) {
  setback_ = std::move(why);
  setback_micros_ = parts_.executor->MonotonicMicros();
}

ExecuteResult LeaderClient::ReadReply(std::shared_ptr<const std::string> bytes) {
  ShardFacts facts;
  absl::StatusOr<ExecuteResult> reply = DecodeForwardReply(std::move(bytes), &facts);
  if (!reply.ok()) return FailedResult(absl::UnknownError(reply.status().message()));
  // A refusal may come from a vacant replica.
  if (facts.level != FeatureLevel() && reply->status.ok()) facts_.Learn(facts);
  return *std::move(reply);
}

void LeaderClient::Answered(uint64_t number, uint64_t attempt, ExecuteResult result) {
  const auto it = calls_.find(number);
  if (it == calls_.end()) return;
  Call& call = it->second;
  const bool is_latest = call.is_sent && attempt == call.attempt;
  if (is_latest) {
    call.is_sent = false;
    --in_flight_;
  }
  const OutcomeCode code = result.outcome.code;
  // A former leader can say this without logging it, while a later attempt leases jobs.
  if (!is_latest && code == OutcomeCode::kNothingReady) return;
  const bool session_ended = call.session != 0 && code == OutcomeCode::kSessionExpired;
  const bool no_room = call.session != 0 && code == OutcomeCode::kRequestTableFull;
  if (result.status.ok() && !session_ended && !no_room) {
    if (call.session != 0) session_used_micros_ = parts_.executor->MonotonicMicros();
    // The reply of another node tells the time only in a placed cluster.
    if (result.now == LogTime()) result.now = parts_.shard->queries()->TimeNow();
    if (!result.outcome.grants.empty()) {
      const int64_t sent = is_latest ? call.sent_micros : call.first_sent_micros;
      AllowForTravel(LogDuration::Micros(parts_.executor->MonotonicMicros() - sent), &result);
    }
    return Finish(it, std::move(result));
  }
  // What does not answer it counts only from the latest attempt.
  if (!is_latest) return;
  if (session_ended) {
    if (call.session == sessions_made_) session_ = SessionId();
    if (call.maybe_executed) return Finish(it, FailedResult(Undecided(call)));
    LeaveSession(&call);
    return Retry(number);
  }
  if (no_room || absl::IsUnavailable(result.status)) return Retry(number);
  if (absl::IsUnknown(result.status)) {
    call.maybe_executed = true;
    return Retry(number);
  }
  if (absl::IsResourceExhausted(result.status) && call.maybe_executed) return Retry(number);
  // The caller retries this one, because later commands may have passed it.
  if (absl::IsUnimplemented(result.status) &&
      LevelOf(call.command) <= parts_.shard->proposer().level()) {
    result.status = absl::UnavailableError(
        absl::StrCat("the leader of shard ", options_.shard.value(),
                     " has not reached the cluster's feature level yet; retry the call"));
  }
  Finish(it, std::move(result));
}

void LeaderClient::Retry(uint64_t number) {
  unsent_.insert(number);
  Interrupt();
}

void LeaderClient::Interrupt() {
  interrupted_ = true;
  paused_ = true;
  PumpLater();
}

void LeaderClient::LeaveSession(Call* call) {
  if (call->session != 0 && call->session == sessions_made_) undecided_.erase(call->sequence);
  call->session = 0;
}

void LeaderClient::Finish(Calls::iterator it, ExecuteResult result) {
  Call call = std::move(it->second);
  if (call.is_sent) --in_flight_;
  unsent_.erase(it->first);
  calls_.erase(it);
  LeaveSession(&call);
  std::move(call.done)(std::move(result));
  Pump();
}

// Why a call ends without an answer.
absl::Status LeaderClient::Undecided(const Call& call) const {
  const std::string shard = absl::StrCat("shard ", options_.shard.value());
  const std::string why = obstacle_.empty() ? "" : absl::StrCat(": ", obstacle_);
  if (call.is_sent || call.maybe_executed) {
    return absl::UnknownError(
        absl::StrCat("the outcome is unknown: ", shard, " did not report it in time", why));
  }
  if (leader_ == ReplicaId()) {
    return absl::UnavailableError(absl::StrCat(shard, " has no leader", why));
  }
  if (!setback_.empty() &&
      parts_.executor->MonotonicMicros() - setback_micros_ <= kSetbackExplainsMicros) {
    return absl::UnavailableError(absl::StrCat(shard, ": ", setback_));
  }
  // The call has waited for its session, or for earlier calls.
  return absl::UnavailableError(
      absl::StrCat(shard,
                   " has a leader, but its commits take too long. Look for a slow disk or an "
                   "overloaded node with holdfast problems"));
}

void LeaderClient::WatchDeadlines() {
  if (watching_ || calls_.empty()) return;
  watching_ = true;
  const int64_t planned = parts_.executor->MonotonicMicros() + kWatchMicros;
  parts_.executor->RunAt(planned, [this, planned] {
    watching_ = false;
    const int64_t now = parts_.executor->MonotonicMicros();
    // Time in which this node was held up (stopped, or starved) was none for the others to answer.
    if (const int64_t held_up = now - planned; held_up > kWatchMicros) {
      for (auto& [number, call] : calls_) call.deadline_micros += held_up;
    }
    // A call that was given back has a later deadline than those behind it.
    std::vector<uint64_t> late;
    for (const auto& [number, call] : calls_) {
      if (call.deadline_micros <= now) late.push_back(number);
    }
    for (const uint64_t number : late) {
      // Answering one may have ended others.
      const auto it = calls_.find(number);
      if (it != calls_.end()) Finish(it, FailedResult(Undecided(it->second)));
    }
    if (!late.empty()) stalls_.Report();
    WatchDeadlines();
  });
}

void LeaderClient::Drain() {
  draining_ = true;
  reader_.Drain();
  watcher_.Drain();
}

void LeaderClient::Stop() {
  CHECK(parts_.executor->IsCurrent());
  stopped_ = true;
  draining_ = true;
  leader_ = ReplicaId();
  stalls_.Stop();
  reader_.Stop();
  watcher_.Stop();
  facts_.OnLeader(ReplicaId());
  notifier_.Stop();
  for (const ReserveId id : std::exchange(returned_, {})) {
    FinishReserve(id, FailedResult(absl::UnavailableError("the node is stopping")));
  }
  while (!calls_.empty()) {
    Finish(calls_.begin(), FailedResult(Undecided(calls_.begin()->second)));
  }
}

// --- Reserves.

void LeaderClient::Reserve(WaiterPtr waiter) {
  CHECK(parts_.executor->IsCurrent());
  if (parts_.shard->leading()) return parts_.shard->Reserve(std::move(waiter));
  Return(std::move(waiter));
  Pump();
}

void LeaderClient::Return(WaiterPtr waiter) {
  if (reserves_.size() >= options_.reserves_max) {
    return std::move(waiter->done)(FailedResult(absl::ResourceExhaustedError(absl::StrCat(
        reserves_.size(), " reserves are waiting at this shard, which is the limit"))));
  }
  returned_.push_back(waiter->id);
  const bool inserted = reserves_.emplace(returned_.back(), std::move(waiter)).second;
  CHECK(inserted);
  PumpLater();
}

void LeaderClient::TryReserve(ReserveId id) {
  const Waiter& waiter = *reserves_.find(id)->second;
  if (waiter.cancelled) return FinishReserve(id, NothingReady());
  if (parts_.shard->leading()) {
    WaiterPtr own = std::move(reserves_.extract(id).mapped());
    return parts_.shard->Reserve(std::move(own));
  }
  const ReserveRequest& request = waiter.request;
  Submission submission;
  submission.command =
      EncodeCommand({.request = request.request, .body = ReserveCommandOf(request, level())});
  submission.done = [this, id](ExecuteResult result) { OnLoop(id, std::move(result)); };
  Begin(std::move(submission));
}

// The answer may come from a reader's thread.
void LeaderClient::OnLoop(ReserveId id, ExecuteResult result) {
  if (parts_.executor->IsCurrent()) return Reserved(id, std::move(result));
  parts_.executor->Post(
      [this, id, result = std::move(result)]() mutable { Reserved(id, std::move(result)); });
}

void LeaderClient::SubmitReturn(const Command& command) {
  Submission submission;
  submission.command = EncodeCommand(command);
  ++returns_in_flight_;
  submission.done = [this](const ExecuteResult&) { --returns_in_flight_; };
  Submit(std::move(submission));
}

void LeaderClient::Reserved(ReserveId id, ExecuteResult result) {
  const Waiter& waiter = *reserves_.find(id)->second;
  if (role_.is_placed) watcher_.Tried(waiter.request.queues, result.outcome);
  // A repeated request may have asked for fewer the second time.
  const bool may_be_other = waiter.request.request.has_digest();
  if (result.outcome.grants.size() > waiter.request.max && !may_be_other) {
    return FinishReserve(
        id, FailedResult(absl::UnknownError(absl::StrCat(
                "the leader of shard ", options_.shard.value(), " granted ",
                result.outcome.grants.size(), " jobs, but was asked for ", waiter.request.max))));
  }
  if (waiter.cancelled) {
    HandOut::OfReserve(return_path_, result.outcome, waiter.request.request).GiveBack();
    return FinishReserve(id, NothingReady());
  }
  const bool waits = !draining_ && waiter.request.wait > absl::ZeroDuration() &&
                     waiter.deadline_micros > parts_.executor->MonotonicMicros();
  const bool nothing = result.status.ok() && result.outcome.code == OutcomeCode::kNothingReady;
  if (result.status.ok() && result.outcome.code == OutcomeCode::kHolderGone) {
    // If this node was judged lost, the reply has said so, or this replica will when it gets there.
    if (role_.is_placed) return ReserveAnew(id, std::move(result));
    const LogIndex as_of = result.as_of;
    return parts_.shard->barriers()->AfterApplied(
        as_of,
        [this, id, result = std::move(result)]() mutable { ReserveAnew(id, std::move(result)); });
  }
  if (!nothing || !waits) return FinishReserve(id, std::move(result));
  if (role_.is_placed) return WaitForOffer(id);
  // Before this replica has come as far as the leader was, it may still see jobs that are gone.
  parts_.shard->barriers()->AfterApplied(result.as_of, [this, id] { WaitForOffer(id); });
}

void LeaderClient::ReserveAnew(ReserveId id, ExecuteResult refusal) {
  const auto it = reserves_.find(id);
  if (it == reserves_.end()) return;
  ReserveRequest& request = it->second->request;
  const Holder now = parts_.holders->CurrentHolder(request.holder);
  if (stopped_ || now == request.holder) return FinishReserve(id, std::move(refusal));
  request.holder = now;
  OfferCame(id, ExecuteResult());
}

void LeaderClient::WaitForOffer(ReserveId id) {
  const auto it = reserves_.find(id);
  if (it == reserves_.end()) return;
  const Waiter& waiter = *it->second;
  if (waiter.cancelled || stopped_) return FinishReserve(id, NothingReady());
  auto offer = std::make_unique<Waiter>();
  offer->id = id;
  offer->request.queues = waiter.request.queues;
  offer->request.max = waiter.request.max;
  offer->request.wait = waiter.request.wait;
  offer->request.client = waiter.request.client;
  offer->request.knows_waits = waiter.request.knows_waits;
  offer->deadline_micros = waiter.deadline_micros;
  offer->offer_only = true;
  offer->done = [this, id](ExecuteResult result) { OfferCame(id, std::move(result)); };
  WaitForOffer(std::move(offer));
}

void LeaderClient::WaitForOffer(WaiterPtr waiter) {
  if (IsRemote()) return watcher_.Park(std::move(waiter));
  parts_.shard->Reserve(std::move(waiter));
}

size_t LeaderClient::WaitersFor(std::string_view queue) {
  return parts_.shard->waiting()->table()->CountFor(queue) + watcher_.WaitersFor(queue);
}

void LeaderClient::OfferCame(ReserveId id, ExecuteResult result) {
  const bool offer = result.status.ok() && result.outcome.code == OutcomeCode::kOk;
  if (!offer) return FinishReserve(id, std::move(result));
  // Not from within the shard's own work.
  parts_.executor->Post([this, id] { TryReserve(id); });
}

void LeaderClient::CancelReserve(ReserveId id) {
  CHECK(parts_.executor->IsCurrent());
  if (const auto it = reserves_.find(id); it != reserves_.end()) it->second->cancelled = true;
  if (stalls_.Cancel(id) || (IsRemote() && watcher_.Cancel(id))) return;
  parts_.shard->CancelReserve(id);
}

void LeaderClient::FinishReserve(ReserveId id, ExecuteResult result) {
  WaiterPtr waiter = std::move(reserves_.extract(id).mapped());
  std::move(waiter->done)(std::move(result));
}

}  // namespace holdfast
