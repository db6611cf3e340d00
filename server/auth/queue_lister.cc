#include "server/auth/queue_lister.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <utility>

namespace holdfast::auth {
namespace {

struct MatchingQueues {
  Engine* engine = nullptr;
  QueueListQuery query;
  std::deque<QueuePattern> ranges;
  std::vector<QueueRecord> found;
  std::set<ShardId> missing;
  QueryDone done;
};

void ListNextQueueRange(const std::shared_ptr<MatchingQueues>& list) {
  QueueListQuery query = list->query;
  const auto room = static_cast<uint32_t>(query.limit - list->found.size());
  query.prefix = list->ranges.front().stem;
  // With a full page, one more queue shows whether another page follows.
  query.limit = list->ranges.front().is_prefix && room > 0 ? room : 1;
  list->engine->Ask(Query(std::move(query)), [list](QueryResult result) {
    if (!result.status.ok()) return std::move(list->done)(std::move(result));
    const QueuePattern range = std::move(list->ranges.front());
    list->ranges.pop_front();
    list->missing.insert(result.missing_shards.begin(), result.missing_shards.end());
    result.more = result.more && range.is_prefix;
    for (QueueRecord& queue : result.queues) {
      if (!range.Matches(queue.name)) continue;
      if (list->found.size() < list->query.limit) {
        list->found.push_back(std::move(queue));
      } else {
        result.more = true;
      }
    }
    if (!result.more && !list->ranges.empty()) return ListNextQueueRange(list);
    result.queues = std::move(list->found);
    result.missing_shards.assign(list->missing.begin(), list->missing.end());
    std::move(list->done)(std::move(result));
  });
}

}  // namespace

void ListMatchingQueues(Engine* engine, const std::vector<QueuePattern>& patterns,
                        QueueListQuery query, QueryDone done) {
  const auto list = std::make_shared<MatchingQueues>();
  for (const QueuePattern& pattern : patterns) {
    if (pattern.stem.starts_with(query.prefix)) {
      list->ranges.push_back(pattern);
    } else if (pattern.Matches(query.prefix)) {
      list->ranges.push_back({.stem = query.prefix, .is_prefix = true});
    }
  }
  if (list->ranges.empty()) return std::move(done)(QueryResult());
  list->engine = engine;
  list->query = std::move(query);
  list->done = std::move(done);
  ListNextQueueRange(list);
}

}  // namespace holdfast::auth
