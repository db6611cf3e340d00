// How queues share a shard's table of request ids.
//
// A *share* is one kind of command on one queue, so a queue's producers and its workers count
// separately. Up to Settings::requests_max, the table takes every id. Beyond that it has a reserve
// of half as many, and takes an id only if its share holds fewer ids than the reserve has left.
// So the largest shares are refused first, and each leaves room for smaller ones. A queue's series
// are a separate share. Series last for days, so they may fill only a small part of the table.
//
// An id outside a series is *lasting* if its lifetime exceeds kRequestLifetimeMax. Such ids have
// their own shares, and their own part of the table: the same rule applies to them with half the
// limit. They take no room from other ids, which would otherwise be refused for days.
//
// From kLevelOfRequestWeights on, each id counts with the weight of its outcome.
//
// Pure.

#ifndef HOLDFAST_QUEUE_TABLES_REQUEST_SHARE_H_
#define HOLDFAST_QUEUE_TABLES_REQUEST_SHARE_H_

#include <cstdint>

#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"

namespace holdfast {

struct MachineParts;  // machine_parts.h

inline constexpr uint64_t kSeriesInShareMax = 1000;
inline constexpr uint64_t kSeriesInShardMax = 100'000;

// Never 0. A command that names several queues or jobs counts for the first. Commands without a
// queue, or whose first job is gone, have one share for each kind.
// REQUIRES: the jobs that the command names are loaded.
RequestShare ShareOf(const Command& command, const MachineParts& machine);

inline bool IsLasting(RequestShare share) {
  return share != RequestShare() && share.value() % 2 == 0;
}

// 1, plus 1 for every 8 grants, plus 1 for every 32 irregular items. From the third on, an item is
// irregular if its id does not continue the step of the two before it, or its code or time differs
// from the last one's. So each unit takes about 200 bytes of memory (packed_outcome.h).
uint64_t WeightOf(const Outcome& outcome);

struct RequestCounts {
  uint64_t all = 0;
  uint64_t of_share = 0;
};
inline bool HasRoomForRequest(const RequestCounts& held, uint64_t requests_max) {
  return held.all < requests_max || held.all - requests_max + held.of_share < requests_max / 2;
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_REQUEST_SHARE_H_
