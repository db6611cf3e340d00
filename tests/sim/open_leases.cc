#include "tests/sim/open_leases.h"

#include <variant>

namespace holdfast::sim {

void OpenLeases::Settle(const LeaseRef& lease) {
  const auto found = jobs_.find(lease.job);
  if (found == jobs_.end()) return;
  for (HandOut& each : found->second.delivered) each.is_settled |= each.token == lease.token;
}

void OpenLeases::Follow(const AppliedCommand& command) {
  // Without items, the command has not looked at its leases.
  if (!command.outcome.replayed && !command.outcome.items.empty()) {
    const CommandBody& body = command.decoded.command.body;
    if (const auto* const release = std::get_if<ReleaseCommand>(&body)) {
      for (const LeaseRef& lease : release->leases) Settle(lease);
    } else if (const auto* const bury = std::get_if<BuryCommand>(&body)) {
      for (const LeaseRef& lease : bury->leases) Settle(lease);
    } else if (const auto* const complete = std::get_if<CompleteCommand>(&body)) {
      const CompleteMode mode = complete->mode;
      const bool ends_run =
          mode != CompleteMode::kContinue && command.outcome.code == OutcomeCode::kOk;
      if (ends_run || mode == CompleteMode::kFail || mode == CompleteMode::kBury) {
        Settle(complete->held);
      }
    }
  }
  for (const AppliedCommand::JobChange& change : command.jobs) {
    if (!change.after.has_value() || IsHidden(*change.after)) {
      jobs_.erase(change.id);
      continue;
    }
    const Job& row = *change.after;
    HandOuts& job = jobs_[change.id];
    if (row.state == JobState::kReserved && row.token != job.last_token) {
      job.delivered.push_back({row.token});
    } else if (row.reserves < job.reserves && !job.delivered.empty()) {
      job.delivered.pop_back();
    }
    job.last_token = row.token;
    job.reserves = row.reserves;
  }
}

bool OpenLeases::MayFinish(const LeaseRef& lease) const {
  const auto found = jobs_.find(lease.job);
  if (found == jobs_.end() || found->second.delivered.empty()) return false;
  const HandOut& last = found->second.delivered.back();
  const uint64_t undelivered = found->second.last_token.value() - last.token.value();
  return last.token == lease.token && !last.is_settled && undelivered < kUndeliveredMax;
}

}  // namespace holdfast::sim
