// Random kinds of holders, and the commands about them, as a part of a random stream.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_HOLDERS_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_HOLDERS_H_

#include <cstdint>
#include <variant>
#include <vector>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"
#include "queue/testing/text.h"

namespace holdfast {

// Gives a holder the flags that its number selects. Every second one hears all ends.
inline Holder VariedHolder(Holder holder, FeatureLevel level) {
  const uint64_t n = holder.n;
  if (level >= kLevelOfReports && n % 3 == 0) {
    return {holder.node, Holder::OutlivingIncarnation(1), Holder::ReportableNumber(n)};
  }
  if (level >= kLevelOfTakeovers && n % 4 != 0 && n % 8 != 1) return CallHolder(n);
  if (n % 2 != 0) holder.HearAllEnds();
  if (level >= kLevelOfSlots && n % 4 == 1) holder.GiveSlots();
  return holder;
}

// An adoption, an abandonment or a report for the jobs of one basic call. `time`: the run time or
// the grace. False if no call has a job.
inline bool DrawTakeover(const Oracle& oracle, LogDuration time, Prng* prng, CommandBody* body) {
  std::vector<Holder> calls;
  LeaseRefs leases;
  for (const auto& [id, job] : oracle.jobs()) {
    const bool is_held = job.state == JobState::kReserved && job.holder.has_slots();
    if (is_held) calls.push_back(job.holder.Original());
    const LeaseToken token =
        job.state == JobState::kReserved ? job.token : oracle.LapsedTokenOf(job);
    if (token == LeaseToken() || leases.size() == 8 || !prng->Chance(is_held ? 3 : 1, 4)) continue;
    leases.push_back({id, LeaseToken(token.value() - prng->Below(16) / 15)});
  }
  if (calls.empty()) return false;
  const Holder call = calls[prng->Below(calls.size())];
  const uint64_t kind = prng->Below(8);
  if (kind == 0) {
    *body = ReportCommand{.holder = call, .received = {leases.begin(), leases.end()}};
  } else if (kind < 4) {
    *body = AbandonCommand{leases, time, call, prng->Chance(1, 2)};
  } else {
    const Holder next = prng->Chance(1, 2) ? call : CallHolder(1'000'000 + prng->Below(30));
    *body = AdoptCommand{leases, next, time, prng->Chance(1, 2), prng->Chance(1, 4)};
  }
  return true;
}

// Replaces some touches with abandonments, adoptions and notices, and closes with reports where it
// can. `oracle` has applied the stream so far.
inline void AddHolderCommandTo(CommandBody* body, const Oracle& oracle, FeatureLevel level,
                               Prng* prng) {
  if (const auto* const touch = std::get_if<TouchCommand>(body)) {
    const LogDuration time =
        touch->lease == LogDuration() ? LogDuration::Seconds(30) : touch->lease;
    if (level >= kLevelOfTakeovers && prng->Chance(2, 3) && DrawTakeover(oracle, time, prng, body))
      return;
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
