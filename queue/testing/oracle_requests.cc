// How the oracle answers repeated requests, and which new ones it has room for.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

Outcome NotExecuted(OutcomeCode code) {
  Outcome outcome;
  outcome.code = code;
  return outcome;
}

uint64_t WeightOfOutcome(const Outcome& outcome) {
  uint64_t irregular = 0;
  for (size_t i = 2; i < outcome.items.size(); ++i) {
    const ItemOutcome& last = outcome.items[i - 1];
    const uint64_t step = last.job.value() - outcome.items[i - 2].job.value();
    const ItemOutcome& item = outcome.items[i];
    irregular += item.job.value() != last.job.value() + step || item.code != last.code ||
                 item.due != last.due;
  }
  return 1 + outcome.grants.size() / 8 + irregular / 32;
}

// The contents of the jobs, if a repeat of the command's id is compared with them.
std::optional<std::vector<uint64_t>> ComparedContents(const Command& command) {
  const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
  if (!command.rejects.is_guarded || enqueue == nullptr || enqueue->edits != JobId() ||
      command.request.sequence != 0 || command.request.slot.number != 0) {
    return std::nullopt;
  }
  std::vector<uint64_t> contents;
  for (const JobSpec& job : enqueue->jobs) contents.push_back(ContentOf(job));
  return contents;
}

Outcome ReusedAfter(const Outcome& first) {
  Outcome outcome = NotExecuted(OutcomeCode::kRequestIdReused);
  const auto* const item = std::ranges::find(first.items, OutcomeCode::kOk, &ItemOutcome::code);
  if (item != first.items.end()) outcome.number = OutcomeNumber::OfFirstJob(item->job);
  return outcome;
}

bool IsForgottenRefusal(const Command& command, const Outcome& outcome, FeatureLevel level) {
  using enum OutcomeCode;
  if (command.rejects.is_whole && outcome.items.empty() && outcome.code != kOk) return true;
  if (level < FeatureLevel(10) || command.request.sequence != 0 || command.request.slot.number != 0)
    return false;
  const auto* const kick = std::get_if<KickCommand>(&command.body);
  const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
  return outcome.code == kWarningRejected ||
         (kick != nullptr && kick->skips_doubles && outcome.number.jobs() == 0 &&
          outcome.number.sleepers() > 0) ||
         (enqueue != nullptr && enqueue->edits != JobId() && outcome.code == kQueueFullBytes) ||
         (std::holds_alternative<SendCommand>(command.body) && outcome.code != kOk &&
          outcome.code != kJobNotFound);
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
  const auto contents = ComparedContents(command);
  if (is_known && sequence == it->second.sequence) {
    Outcome outcome = it->second.outcome;
    outcome.replayed = true;
    if (!contents.has_value() || it->second.contents.value_or(*contents) == *contents) {
      return outcome;
    }
    Use("request id is reused");
    return ReusedAfter(outcome);
  }
  const RequestSlot& slot = command.request.slot;
  const auto slot_key = std::pair(slot.digest_high, slot.digest_low);
  LogTime expires = now_ + command.request.lifetime;
  if (const auto last = requests_.find(slot_key);
      slot.number != 0 && last != requests_.end() && now_ < last->second.expires) {
    if (slot.number < last->second.sequence) return NotExecuted(OutcomeCode::kOutcomeForgotten);
    if (slot.number == last->second.sequence) {
      Outcome outcome = last->second.outcome;
      outcome.replayed = true;
      return outcome;
    }
    expires =
        last->second.expires < expires ? expires + LogDuration::Seconds(1) : last->second.expires;
  }
  // One that is over makes room for another.
  const LogTime now = now_;
  std::erase_if(requests_, [now](const auto& entry) { return entry.second.expires <= now; });
  std::optional<Share> share = ShareOf(command.body);
  if (share.has_value() && sequence != 0) share->second += " series";
  if (share.has_value() && sequence == 0 && command.request.lifetime > LogDuration::Seconds(300)) {
    share->second += " long";
  }
  const auto lasts = [](const std::optional<Share>& of) {
    return of.has_value() && of->second.ends_with(" long");
  };
  const uint64_t max = lasts(share) ? settings_.requests_max / 2 : settings_.requests_max;
  const auto is_full = [&](uint64_t weight_max) {
    uint64_t all = 0;
    uint64_t own = 0;
    for (const auto& [digest, request] : requests_) {
      if (lasts(request.share) != lasts(share)) continue;
      all += std::min(request.weight, weight_max);
      if (request.share == share) own += std::min(request.weight, weight_max);
    }
    return all >= max && (!share.has_value() || all + own >= max * 3 / 2);
  };
  if (!is_known && is_full(level_ >= FeatureLevel(7) ? UINT64_MAX : 1)) {
    if (!is_full(1)) Use("weight fills the request table");
    return NotExecuted(OutcomeCode::kRequestTableFull);
  }
  const Outcome outcome = Execute(command.body);
  const bool is_refused = IsForgottenRefusal(command, outcome, level_);
  if (!is_refused && outcome.code != OutcomeCode::kNothingReady &&
      outcome.code != OutcomeCode::kQueueChanged) {
    requests_[slot.number != 0 ? slot_key : key] =
        Request{expires, outcome, share, std::max(sequence, slot.number), WeightOfOutcome(outcome),
                contents};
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
