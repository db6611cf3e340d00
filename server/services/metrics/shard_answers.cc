#include "server/services/metrics/shard_answers.h"

#include <cstddef>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {

std::vector<QueryResult> AskEachShard(NodeEngine* node, std::span<const ShardId> shards,
                                      const Query& query) {
  const MonotonicTime deadline = MonotonicTime::Now() + absl::Seconds(2);
  // Shared, because a shard may answer after the wait has ended.
  const auto answers =
      std::make_shared<std::vector<std::pair<QueryResult, absl::Notification>>>(shards.size());
  for (size_t i = 0; i < shards.size(); ++i) {
    LeaderClient* const client = node->leader_client(shards[i]);
    node->loop(node->LoopIndexOf(shards[i]))->Post([client, query, answers, i] {
      client->reader()->Ask(query, [answers, i](QueryResult result) {
        (*answers)[i].first = std::move(result);
        (*answers)[i].second.Notify();
      });
    });
  }
  std::vector<QueryResult> results(shards.size());
  for (size_t i = 0; i < shards.size(); ++i) {
    if ((*answers)[i].second.WaitForNotificationWithTimeout(deadline - MonotonicTime::Now())) {
      results[i] = std::move((*answers)[i].first);
    } else {
      results[i].status = absl::UnavailableError("The shard did not answer in time.");
    }
  }
  return results;
}

}  // namespace holdfast
