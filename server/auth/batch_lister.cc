#include "server/auth/batch_lister.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "queue/model/batch_record.h"
#include "server/api/validation.h"

namespace holdfast::auth {
namespace {

struct MatchingBatches {
  Engine* engine = nullptr;
  BatchListQuery query = {};
  std::deque<QueuePattern> ranges = {};
  std::vector<BatchRow> found = {};
  std::set<ShardId> missing = {};
  QueryDone done = {};
};

void ListNextBatchRange(const std::shared_ptr<MatchingBatches>& list) {
  BatchListQuery query = list->query;
  if (const QueuePattern& first = list->ranges.front(); query.after_queue < first.stem) {
    query.after_queue = first.stem;
    query.after_name.clear();
  }
  // One batch more than fits shows whether the range continues.
  query.limit = std::min(static_cast<uint32_t>(query.limit - list->found.size()) + 1, kPageSizeMax);
  list->engine->Ask(Query(std::move(query)), [list](QueryResult result) {
    if (!result.status.ok()) return std::move(list->done)(std::move(result));
    const QueuePattern range = std::move(list->ranges.front());
    list->ranges.pop_front();
    list->missing.insert(result.missing_shards.begin(), result.missing_shards.end());
    for (BatchRow& batch : result.batches) {
      const bool is_in_range = range.Matches(batch.queue);
      if (!is_in_range || list->found.size() == list->query.limit) {
        result.more = is_in_range;
        break;
      }
      list->found.push_back(std::move(batch));
    }
    if (!result.more && !list->ranges.empty()) return ListNextBatchRange(list);
    result.batches = std::move(list->found);
    result.missing_shards.assign(list->missing.begin(), list->missing.end());
    std::move(list->done)(std::move(result));
  });
}

}  // namespace

void ListMatchingBatches(Engine* engine, const std::vector<QueuePattern>& patterns,
                         BatchListQuery query, QueryDone done) {
  if (patterns.empty()) return std::move(done)(QueryResult());
  const auto list = std::make_shared<MatchingBatches>();
  list->engine = engine;
  list->query = std::move(query);
  list->ranges.assign(patterns.begin(), patterns.end());
  list->done = std::move(done);
  ListNextBatchRange(list);
}

}  // namespace holdfast::auth
