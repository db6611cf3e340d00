// How the oracle answers repeated requests, and which new ones it has room for.

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

Outcome NotExecuted(OutcomeCode code) {
  Outcome outcome;
  outcome.code = code;
  return outcome;
}

}  // namespace

Outcome Oracle::ApplyOnce(const Command& command) {
  if (command.request.has_session()) return ApplySession(command);
  if (command.request.has_digest()) return ApplyDigest(command);
  return Execute(command.body);
}

Outcome Oracle::ApplySession(const Command& command) {
  const RequestIdentity& request = command.request;
  const auto it = sessions_.find(request.session);
  if (it == sessions_.end() || now_ >= it->second.expires) {
    return NotExecuted(OutcomeCode::kSessionExpired);
  }
  Session& session = it->second;
  session.expires = now_ + session.idle_limit;
  session.floor = std::max(session.floor, request.floor);
  session.outcomes.erase(session.outcomes.begin(), session.outcomes.upper_bound(session.floor));
  if (request.sequence <= session.floor) return NotExecuted(OutcomeCode::kOutcomeForgotten);
  if (const auto seen = session.outcomes.find(request.sequence); seen != session.outcomes.end()) {
    Outcome outcome = seen->second;
    outcome.replayed = true;
    return outcome;
  }
  if (session.outcomes.size() >= settings_.session_outcomes_max) {
    return NotExecuted(OutcomeCode::kRequestTableFull);
  }
  const Outcome outcome = Execute(command.body);
  const auto still_open = sessions_.find(request.session);
  if (still_open != sessions_.end() && outcome.code != OutcomeCode::kNothingReady) {
    still_open->second.outcomes[request.sequence] = outcome;
  }
  return outcome;
}

Outcome Oracle::ApplyDigest(const Command& command) {
  const auto key = std::pair(command.request.digest_high, command.request.digest_low);
  const auto it = requests_.find(key);
  const uint64_t sequence = command.request.sequence;
  const bool is_known = it != requests_.end() && now_ < it->second.expires;
  if (is_known && sequence < it->second.sequence)
    return NotExecuted(OutcomeCode::kOutcomeForgotten);
  if (is_known && sequence == it->second.sequence) {
    Outcome outcome = it->second.outcome;
    outcome.replayed = true;
    return outcome;
  }
  // One that is over makes room for another.
  const LogTime now = now_;
  std::erase_if(requests_, [now](const auto& entry) { return entry.second.expires <= now; });
  std::optional<Share> share = ShareOf(command.body);
  if (share.has_value() && sequence != 0) share->second += " series";
  if (!is_known && requests_.size() >= settings_.requests_max) {
    uint64_t own = 0;
    for (const auto& [digest, request] : requests_) own += request.share == share;
    if (!share.has_value() || requests_.size() + own >= settings_.requests_max * 3 / 2) {
      return NotExecuted(OutcomeCode::kRequestTableFull);
    }
  }
  const Outcome outcome = Execute(command.body);
  if (outcome.code != OutcomeCode::kNothingReady && outcome.code != OutcomeCode::kQueueChanged) {
    requests_[key] = Request{now_ + command.request.lifetime, outcome, share, sequence};
  }
  return outcome;
}

std::optional<Oracle::Share> Oracle::ShareOf(const CommandBody& body) {
  if (level_ < FeatureLevel(4)) return std::nullopt;
  std::string queue;
  JobId id;
  const auto look = [&](const auto& command) {
    if constexpr (requires { command.queue; }) queue = command.queue;
    if constexpr (requires { JobId(command.job); }) id = command.job;
    if constexpr (requires { command.held; }) id = command.held.job;
    if constexpr (requires { command.queues; }) {
      if (!command.queues.empty()) queue = command.queues[0];
    }
    if constexpr (requires { command.leases; }) {
      if (!command.leases.empty()) id = command.leases[0].job;
    }
    if constexpr (requires { command.jobs[0].value(); }) {
      if (!command.jobs.empty()) id = command.jobs[0];
    }
  };
  std::visit(look, body);
  if (const Job* job = FindJob(Scoped(id))) queue = QueueOf(*job)->name;
  return Share(body.index(), queue);
}

}  // namespace holdfast
