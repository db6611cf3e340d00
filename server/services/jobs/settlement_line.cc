#include "server/services/jobs/settlement_line.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace holdfast {
namespace {

using LinePlace = SettlementLine::PlacePtr;

void EndWaitOfPlace(const LinePlace& place) {
  if (--place->waits == 0) std::exchange(place->submit, nullptr)();
}

void AppendLinePlace(const LinePlace& place, std::list<LinePlace>* line) {
  if (!line->empty()) ++place->waits;
  line->push_back(place);
}

template <class Key>
void RemoveFirstPlace(const LinePlace& place, Key key, std::map<Key, std::list<LinePlace>>* lines) {
  const auto line = lines->find(key);
  CHECK(line != lines->end() && line->second.front() == place);
  line->second.pop_front();
  if (line->second.empty()) return void(lines->erase(line));
  const LinePlace next = line->second.front();  // a copy, because it may leave at once
  EndWaitOfPlace(next);
}

}  // namespace

SettlementLine::PlacePtr SettlementLine::Enter(std::vector<JobId> jobs,
                                               std::optional<uint64_t> shard) {
  // A settlement that names a job twice must not wait for itself.
  std::ranges::sort(jobs);
  jobs.erase(std::unique(jobs.begin(), jobs.end()), jobs.end());
  auto place = std::make_shared<Place>(Place{.jobs = std::move(jobs), .shard = shard});
  for (const JobId job : place->jobs) AppendLinePlace(place, &by_job_[job]);
  if (shard.has_value()) AppendLinePlace(place, &by_shard_[*shard]);
  return place;
}

void SettlementLine::Ready(const PlacePtr& place, Task submit) {
  place->submit = std::move(submit);
  EndWaitOfPlace(place);
}

void SettlementLine::LeaveShard(const PlacePtr& place) {
  if (const auto shard = std::exchange(place->shard, std::nullopt)) {
    RemoveFirstPlace(place, *shard, &by_shard_);
  }
}

void SettlementLine::Leave(const PlacePtr& place) {
  for (const JobId job : std::exchange(place->jobs, {})) RemoveFirstPlace(place, job, &by_job_);
  LeaveShard(place);
}

}  // namespace holdfast
