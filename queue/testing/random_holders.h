// Random kinds of holders, and the commands about them, as a part of a random stream.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_HOLDERS_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_HOLDERS_H_

#include <cstdint>
#include <variant>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"

namespace holdfast {

// Gives a holder the flags that its number selects. Every second one hears all ends.
inline Holder VariedHolder(Holder holder, FeatureLevel level) {
  const uint64_t n = holder.n;
  if (level >= kLevelOfReports && n % 3 == 0) {
    return {holder.node, Holder::OutlivingIncarnation(1), Holder::ReportableNumber(n)};
  }
  if (n % 2 != 0) holder.HearAllEnds();
  if (level >= kLevelOfSlots && n % 4 == 1) holder.GiveSlots();
  return holder;
}

// Replaces some touches with abandonments and notices, and closes with reports where it can.
// `oracle` has applied the stream so far.
inline void AddHolderCommandTo(CommandBody* body, const Oracle& oracle, Prng* prng) {
  if (const auto* const touch = std::get_if<TouchCommand>(body)) {
    const LeaseRefs leases = touch->leases;
    if (prng->Chance(1, 3)) {
      *body = AbandonCommand{leases, touch->lease};
    } else if (prng->Chance(1, 4)) {
      *body = NotifyHolderCommand{leases, {NodeId(prng->Below(2)), 1, 1}};
    }
  }
  const auto* const close = std::get_if<CloseHolderCommand>(body);
  if (close == nullptr || !close->holder.is_reportable() || prng->Chance(1, 4)) return;
  ReportCommand report = {.holder = close->holder};
  for (const auto& [id, job] : oracle.jobs()) {
    if (job.state != JobState::kReserved || prng->Chance(1, 2)) continue;
    report.received.push_back({id, LeaseToken(job.token.value() - prng->Below(8) / 7)});
  }
  *body = report;
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_HOLDERS_H_
