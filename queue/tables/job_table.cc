#include "queue/tables/job_table.h"

#include "base/check.h"

namespace holdfast {

JobNode* JobTable::Insert(const Job& job) {
  JobNode* node = nullptr;
  if (!free_.empty()) {
    node = free_.back();
    free_.pop_back();
    node->job = job;
    node->change = 0;
    node->unflushed = false;
  } else {
    if (chunks_.empty() || chunks_.back().size() == kChunkNodes) {
      chunks_.emplace_back().reserve(kChunkNodes);
    }
    node = &chunks_.back().emplace_back(JobNode{.job = job});
  }
  const bool inserted = index_.emplace(job.id, node).second;
  CHECK(inserted);
  return node;
}

void JobTable::Remove(JobNode* node) {
  const size_t erased = index_.erase(node->job.id);
  CHECK_EQ(erased, size_t{1});
  ForgetPlace(node->job);
  node->job.id = JobId();
  free_.push_back(node);
  // An emptied table gives a large pool's memory back.
  if (index_.empty() && chunks_.size() > 16) {
    free_ = decltype(free_)();
    chunks_ = decltype(chunks_)();
    index_ = decltype(index_)();
    at_back_ = decltype(at_back_)();
  }
}

JobNode* JobTable::FindAtBack(uint64_t place) const {
  const auto it = at_back_.find(place);
  return it == at_back_.end() ? nullptr : it->second;
}

void JobTable::AddAtBack(JobNode* node) {
  const bool inserted = at_back_.emplace(PlaceOf(node->job), node).second;
  CHECK(inserted);
}

void JobTable::RemoveAtBack(const Job& job) { at_back_.erase(PlaceOf(job)); }

}  // namespace holdfast
