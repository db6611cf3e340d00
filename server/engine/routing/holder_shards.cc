#include "server/engine/routing/holder_shards.h"

#include <algorithm>
#include <utility>

#include "base/shrink.h"

namespace holdfast {

void HolderShards::Open(const Holder& holder) {
  absl::MutexLock lock(&mutex_);
  records_[holder.n].fate = std::make_shared<Fate::element_type>(LeasesAtClose::kExpire);
}

HolderShards::Fate HolderShards::Note(const Holder& holder, uint32_t shard) {
  if (holder.none()) return nullptr;
  absl::MutexLock lock(&mutex_);
  const auto it = records_.find(holder.n);
  if (it == records_.end()) return nullptr;
  std::vector<uint32_t>& shards = it->second.shards;
  const auto place = std::lower_bound(shards.begin(), shards.end(), shard);
  if (place == shards.end() || *place != shard) shards.insert(place, shard);
  return it->second.fate;
}

std::vector<uint32_t> HolderShards::Close(const Holder& holder, LeasesAtClose leases) {
  absl::MutexLock lock(&mutex_);
  const auto it = records_.find(holder.n);
  if (it == records_.end()) return {};
  it->second.fate->store(leases);
  std::vector<uint32_t> shards = std::move(it->second.shards);
  records_.erase(it);
  ShrinkIfSparse(&records_);
  return shards;
}

}  // namespace holdfast
