#include "queue/tables/answered_requests.h"

#include <algorithm>

#include "base/mutant.h"
#include "queue/tables/request_share.h"

namespace holdfast {
namespace {

// Ids that have ended should not count against a share, but one command does bounded work.
constexpr size_t kCollectedWhenFull = 64;
// A row's end is part of its key. A busy slot gets this much extra time, so that its row is
// overwritten in place and moves only rarely.
constexpr LogDuration kSlotExtraTime = LogDuration::Seconds(1);

RequestMemory::Digest DigestIn(const RequestIdentity& request) {
  return {request.digest_high, request.digest_low};
}

RequestMemory::Digest DigestIn(const RequestSlot& slot) {
  return {slot.digest_high, slot.digest_low};
}

Outcome Replay(Outcome outcome) {
  outcome.replayed = true;
  return outcome;
}

Outcome Refusal(OutcomeCode code) {
  Outcome outcome;
  outcome.code = code;
  return outcome;
}

}  // namespace

std::optional<Outcome> AnsweredRequests::AnswerUnique(const RequestIdentity& request,
                                                      RequestShare share, LogTime now,
                                                      const Settings& settings,
                                                      FeatureLevel level) {
  if (const std::optional<uint64_t> earlier = unique_.Find(DigestIn(request), now)) {
    // The next request of a series replaces the earlier one, so it needs no room.
    if (request.sequence > *earlier) return std::nullopt;
    if (request.sequence == *earlier || MutantIs(Mutant::kSeriesAnswersLateCall)) {
      return Replay(unique_.OutcomeOf(DigestIn(request)));
    }
    return Refusal(OutcomeCode::kOutcomeForgotten);
  }
  // A slot's next request needs room like any other, because its outcome may weigh more.
  if (request.in_slot()) {
    if (std::optional<Outcome> answer = AnswerInSlot(request.slot, now)) return answer;
  }
  unique_.Collect(now, 2);
  if (request.in_series() && (unique_.SizeOf(share).entries >= kSeriesInShareMax ||
                              unique_.series() >= kSeriesInShardMax)) {
    return Refusal(OutcomeCode::kRequestTableFull);
  }
  const bool weighs = level >= kLevelOfRequestWeights;
  const uint64_t max = IsLasting(share) ? settings.requests_max / 2 : settings.requests_max;
  if (weighs ? unique_.WeightOfPart(share) < max : !unique_.Full(now, max)) return std::nullopt;
  if (share != RequestShare()) {
    unique_.Collect(now, kCollectedWhenFull);
    const RequestMemory::Size own = unique_.SizeOf(share);
    const RequestCounts held = weighs ? RequestCounts{unique_.WeightOfPart(share), own.weight}
                                      : RequestCounts{unique_.size(), own.entries};
    if (HasRoomForRequest(held, max)) return std::nullopt;
  }
  return Refusal(OutcomeCode::kRequestTableFull);
}

std::optional<Outcome> AnsweredRequests::AnswerInSlot(const RequestSlot& slot, LogTime now) const {
  const uint64_t highest = unique_.Find(DigestIn(slot), now).value_or(0);
  if (slot.number > highest) return std::nullopt;
  if (slot.number == highest || MutantIs(Mutant::kSlotAnswersLateCall)) {
    return Replay(unique_.OutcomeOf(DigestIn(slot)));
  }
  if (MutantIs(Mutant::kSlotRunsLateCall)) return std::nullopt;
  return Refusal(OutcomeCode::kOutcomeForgotten);
}

void AnsweredRequests::KeepInSlot(const RequestIdentity& request, RequestShare share,
                                  const Outcome& outcome, LogTime now) {
  const RequestMemory::Digest slot = DigestIn(request.slot);
  if (MutantIs(Mutant::kSlotRunsLateCall) && Remembers(request, now)) return;
  // The row stands for the earlier requests too, so it never ends sooner than before.
  const LogTime end = unique_.EndOf(slot);
  LogTime expires = now + request.lifetime;
  if (end > now) expires = end >= expires ? end : expires + kSlotExtraTime;
  unique_.Remember(slot, {outcome, share, request.slot.number, true}, now, expires);
}

std::optional<Outcome> AnsweredRequests::AnswerInSession(const RequestIdentity& request,
                                                         LogTime now, const Settings& settings) {
  using Verdict = SessionTable::Verdict;
  const Outcome* earlier = nullptr;
  const Verdict verdict = sessions_.Judge(request, now, settings.session_outcomes_max, &earlier);
  if (verdict == Verdict::kExpired) return Refusal(OutcomeCode::kSessionExpired);
  std::optional<Outcome> answer;
  // The replay is copied before Use(), which raises the floor and so moves the kept outcomes.
  if (verdict == Verdict::kReplay) answer = Replay(*earlier);
  if (verdict == Verdict::kForgotten) answer = Refusal(OutcomeCode::kOutcomeForgotten);
  if (verdict == Verdict::kFull) answer = Refusal(OutcomeCode::kRequestTableFull);
  sessions_.Use(request, now);
  return answer;
}

void AnsweredRequests::KeepInSession(const RequestIdentity& request, const Outcome& outcome,
                                     LogTime now) {
  // The command may have closed its own session.
  if (sessions_.IsOpen(request.session, now)) sessions_.Remember(request, outcome);
}

void AnsweredRequests::KeepUnique(const RequestIdentity& request, RequestShare share,
                                  const Outcome& outcome, LogTime now, uint64_t content) {
  if (outcome.code == OutcomeCode::kQueueChanged && !MutantIs(Mutant::kChangedQueueRemembered)) {
    return;
  }
  if (MutantIs(Mutant::kSeriesSkipsEmptyCall) && request.in_series() && outcome.items.empty()) {
    return;
  }
  if (request.in_slot()) return KeepInSlot(request, share, outcome, now);
  unique_.Remember(DigestIn(request), {outcome, share, request.sequence, false, content}, now,
                   now + request.lifetime);
}

bool AnsweredRequests::HasAnswer(const RequestIdentity& request, LogTime now,
                                 const Settings& settings) const {
  if (!request.has_session()) return Remembers(request, now);
  const Outcome* earlier = nullptr;
  return sessions_.Judge(request, now, settings.session_outcomes_max, &earlier) !=
         SessionTable::Verdict::kExecute;
}

bool AnsweredRequests::Remembers(const RequestIdentity& request, LogTime now) const {
  if (!request.has_digest()) return false;
  if (request.in_slot() &&
      request.slot.number <= unique_.Find(DigestIn(request.slot), now).value_or(0)) {
    return true;
  }
  const std::optional<uint64_t> earlier = unique_.Find(DigestIn(request), now);
  return earlier.has_value() && (!request.in_series() || request.sequence <= *earlier);
}

size_t AnsweredRequests::Collect(LogTime now, size_t limit) {
  const size_t done = unique_.Collect(now, limit);
  return done + sessions_.Collect(now, limit - done);
}

LogTime AnsweredRequests::Earliest() const {
  return std::min(unique_.Earliest(), sessions_.Earliest());
}

}  // namespace holdfast
