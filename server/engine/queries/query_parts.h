// What the files of all queries have in common.
//
// A query is a struct of arguments. `stale`, in a query, lets any replica respond as it is.
// `partial`, in a list over all shards, leaves out an unavailable shard and names it in the result.
// The engine calls these members of a query, and knows nothing else about it:
//
//   Result                   the type that the caller receives
//   Traits()                 where the query goes
//   Fields(io, value)        its bytes on the way to another node (routing/forward/read_fields.h)
//   Read(machine, result)    fills the result from memory, on the shard's loop. Or:
//   ReadAsync(shard, done)   may also read stored rows. Copy the query to use it after the call.
//
// A query has the following ones only if it needs them:
//
//   Fits(result)             false if another node's result would mislead the caller
//   OwnParts(io, result)     the bytes of the parts that the shared layout of replies lacks
//   LimitForPeer()           lowers a limit of a query that another node has sent
//   Merge(page, all)         with EveryShard: moves one shard's result into the whole. The router
//                            merges the parts of this file
//   ShareOf(shards)          with EveryShard: the smaller query that each shard gets first
//   Finish(all)              completes the whole. False: the shares were too small
//
// Nearly all of the server includes these headers, so a read of more than a few lines belongs in a
// .cc file. A short one takes `auto` parameters, because their types are incomplete here.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_QUERY_PARTS_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_QUERY_PARTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/outcome.h"
#include "queue/model/queue_options.h"

namespace holdfast {

class Machine;
class ShardQueries;
struct QueryResult;
using QueryDone = absl::AnyInvocable<void(QueryResult) &&>;

// A shard below kOldestServedLevel rejects queries about jobs or queues with UNAVAILABLE. It serves
// those that the cluster needs for its housekeeping at any level.
enum class QuerySubject : uint8_t { kJobs, kHousekeeping };

// The shard that has the result. A name is that of a queue or a lane, and points into the query.
struct EveryShard {};
using QueryRoute = std::variant<EveryShard, ShardId, JobId, std::string_view>;
inline QueryRoute QueueOrEveryShard(std::string_view queue) {
  return queue.empty() ? QueryRoute() : QueryRoute(queue);
}

// The replica that responds. routing/shard_reader.h chooses it for kAny.
enum class QueryReplica : uint8_t { kAny, kLeader, kOwn };

struct QueryTraits {
  QuerySubject subject = QuerySubject::kJobs;
  QueryRoute route = {};
  QueryReplica replica = QueryReplica::kAny;
  bool stale = false;
  bool partial = false;
};

template <class... Parts>
struct ResultWith : Parts... {};

// The parts that the results of several queries have.
struct QueryStatus {
  absl::Status status;
  OutcomeCode code = OutcomeCode::kOk;  // kOk, or that a job, queue, schedule or batch is missing
  LogTime now;                          // the shard's log time at the answer

  // How many items the result of a query for one item has.
  size_t items_found() const { return code == OutcomeCode::kOk ? 1 : 0; }
};
struct PagePart {
  bool more = false;  // there are more after the last one
};
struct MissingShardsPart {
  std::vector<ShardId> missing_shards;  // that a partial list leaves out, ascending
};
// The policy of queues that have none. It differs between shards only if a PutDefaultRetryCommand
// reached some of them; then it is that of any.
struct DefaultRetryPart {
  RetryPolicy default_retry;
  bool defaults_differ = false;
};

// A page of catalog rows or schedules ends once it has this many bytes.
inline constexpr size_t kRowPageBytesMax = 1 << 20;

// Moves a shard's page into `all`, which keeps the first `limit` in the order of `before`.
template <class Item, class Before>
void MergeShardPage(std::vector<Item>* page, uint32_t limit, Before before, std::vector<Item>* all,
                    bool* more) {
  if (page->empty()) return;
  std::move(page->begin(), page->end(), std::back_inserter(*all));
  std::sort(all->begin(), all->end(), before);
  if (all->size() <= limit) return;
  all->resize(limit);
  *more = true;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_QUERY_PARTS_H_
