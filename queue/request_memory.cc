#include "queue/request_memory.h"

#include <utility>

#include "base/check.h"
#include "base/shrink.h"
#include "queue/state_hash.h"

namespace holdfast {
namespace {

using Digest = RequestMemory::Digest;

RequestKey KeyOf(LogTime expires, Digest digest) {
  return RequestKey{expires, digest.high, digest.low};
}
Digest DigestOf(const RequestKey& key) { return Digest{key.digest_high, key.digest_low}; }

}  // namespace

const RequestRow* RequestMemory::Find(Digest digest, LogTime now) const {
  const Entry* entry = FindEntry(digest);
  return entry == nullptr || now >= entry->expires ? nullptr : &entry->row;
}

const RequestMemory::Entry* RequestMemory::FindEntry(Digest digest) const {
  const Part& part = parts_[PartOf(digest)];
  const auto it = part.find(digest);
  return it == part.end() ? nullptr : it->second.get();
}

const RequestRow* RequestMemory::FindRow(const RequestKey& key) const {
  const Entry* entry = FindEntry(DigestOf(key));
  return entry == nullptr || entry->expires != key.expires ? nullptr : &entry->row;
}

void RequestMemory::Remember(Digest digest, RequestRow row, LogTime now, LogTime expires) {
  // The same id may have an earlier entry of its series, or an ended one that is not collected yet.
  if (const Entry* old = FindEntry(digest)) {
    CHECK(now >= old->expires || row.sequence > old->row.sequence);
    Erase(KeyOf(old->expires, digest));
  }
  Restore(KeyOf(expires, digest), std::move(row));
  changed_.Mark(KeyOf(expires, digest));
}

void RequestMemory::Restore(const RequestKey& key, RequestRow row) {
  const Digest digest = DigestOf(key);
  // Built in place: make_unique would move the outcome once more.
  std::unique_ptr<const Entry> entry(new Entry{key.expires, std::move(row)});
  const auto [place, inserted] = parts_[PartOf(digest)].emplace(digest, std::move(entry));
  CHECK(inserted);
  order_.insert(order_.end(), key);
  ++share_sizes_[place->second->row.share];
  if (place->second->row.sequence != 0) ++series_;
  hash_ += HashOf(key, place->second->row);
}

size_t RequestMemory::Collect(LogTime now, size_t limit) {
  size_t done = 0;
  while (done < limit && Earliest() <= now && !order_.empty()) {
    const RequestKey key = *order_.begin();
    Erase(key);
    ++done;
  }
  return done;
}

bool RequestMemory::Full(LogTime now, uint64_t max) const {
  size_t ended = 0;
  for (const RequestKey& key : order_) {
    if (ended == 2 || key.expires > now) break;
    ++ended;
  }
  return size() - ended >= max;
}

uint64_t RequestMemory::SizeOf(RequestShare share) const {
  const auto it = share_sizes_.find(share);
  return it == share_sizes_.end() ? 0 : it->second;
}

void RequestMemory::Erase(const RequestKey& key) {
  const Digest digest = DigestOf(key);
  Part& part = parts_[PartOf(digest)];
  const auto it = part.find(digest);
  CHECK(it != part.end());
  if (it->second->row.sequence != 0) --series_;
  hash_ -= HashOf(key, it->second->row);
  const auto share = share_sizes_.find(it->second->row.share);
  if (--share->second == 0) share_sizes_.erase(share);
  part.erase(it);
  ShrinkIfSparse(&part);
  order_.erase(key);
  changed_.Mark(key);
}

}  // namespace holdfast
