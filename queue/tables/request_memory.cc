#include "queue/tables/request_memory.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/shrink.h"
#include "queue/model/state_hash.h"
#include "queue/tables/request_share.h"

namespace holdfast {
namespace {

using Digest = RequestMemory::Digest;

RequestKey KeyOf(LogTime expires, Digest digest) {
  return RequestKey{expires, digest.high, digest.low};
}
Digest DigestOf(const RequestKey& key) { return Digest{key.digest_high, key.digest_low}; }

}  // namespace

RequestRow RequestMemory::Entry::WholeRow() const {
  RequestRow whole = row;
  if (packed != nullptr) packed->Unpack(&whole.outcome);
  return whole;
}

std::optional<uint64_t> RequestMemory::Find(Digest digest, LogTime now) const {
  const Entry* entry = FindEntry(digest);
  if (entry == nullptr || now >= entry->expires) return std::nullopt;
  return entry->row.sequence;
}

Outcome RequestMemory::OutcomeOf(Digest digest) const {
  return FindEntry(digest)->WholeRow().outcome;
}

uint64_t RequestMemory::ContentOf(Digest digest) const {
  const Entry* entry = FindEntry(digest);
  return entry == nullptr ? 0 : entry->row.content;
}

LogTime RequestMemory::EndOf(Digest digest) const {
  const Entry* entry = FindEntry(digest);
  return entry == nullptr ? LogTime() : entry->expires;
}

const RequestMemory::Entry* RequestMemory::FindEntry(Digest digest) const {
  const Part& part = parts_[PartOf(digest)];
  const auto it = part.find(digest);
  return it == part.end() ? nullptr : it->second.get();
}

bool RequestMemory::FindRow(const RequestKey& key, RequestRow* row) const {
  const Entry* entry = FindEntry(DigestOf(key));
  if (entry == nullptr || entry->expires != key.expires) return false;
  *row = entry->row;
  if (entry->packed != nullptr) entry->packed->Unpack(&row->outcome);
  return true;
}

void RequestMemory::Remember(Digest digest, RequestRow row, LogTime now, LogTime expires) {
  const RequestKey key = KeyOf(expires, digest);
  Part& part = parts_[PartOf(digest)];
  // There may be an earlier entry of its series or slot, or an ended one that is not collected yet.
  if (const auto it = part.find(digest); it != part.end()) {
    const Entry& old = *it->second;
    CHECK(now >= old.expires || row.sequence > old.row.sequence);
    if (old.expires == expires) {
      Subtract(*std::exchange(it->second, MakeEntry(key, std::move(row))));
      return changed_.Mark(key);
    }
    Erase(KeyOf(old.expires, digest));
  }
  Restore(key, std::move(row));
  added_.Mark(key);
}

void RequestMemory::Restore(const RequestKey& key, RequestRow row) {
  const Digest digest = DigestOf(key);
  order_.insert(order_.end(), key);
  const bool inserted =
      parts_[PartOf(digest)].emplace(digest, MakeEntry(key, std::move(row))).second;
  CHECK(inserted);
}

std::unique_ptr<const RequestMemory::Entry> RequestMemory::MakeEntry(const RequestKey& key,
                                                                     RequestRow&& row) {
  // Built in place: make_unique would move the outcome once more.
  std::unique_ptr<Entry> entry(new Entry{key.expires, std::move(row)});
  entry->hash = HashOf(key, entry->row);
  if (Outcome& outcome = entry->row.outcome; outcome.items.size() > 1 || !outcome.grants.empty()) {
    entry->packed = std::make_unique<PackedOutcome>(outcome);
    outcome.items.clear();  // which frees their memory
    outcome.grants = std::vector<Grant>();
  }
  Size& share = share_sizes_[entry->row.share];
  ++share.entries;
  share.weight += entry->weight();
  weights_[IsLasting(entry->row.share) ? 1 : 0] += entry->weight();
  if (entry->row.is_series()) ++series_;
  hash_ += entry->hash;
  return entry;
}

void RequestMemory::Subtract(const Entry& entry) {
  if (entry.row.is_series()) --series_;
  hash_ -= entry.hash;
  weights_[IsLasting(entry.row.share) ? 1 : 0] -= entry.weight();
  const auto share = share_sizes_.find(entry.row.share);
  share->second.weight -= entry.weight();
  if (--share->second.entries == 0) share_sizes_.erase(share);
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

RequestMemory::Size RequestMemory::SizeOf(RequestShare share) const {
  const auto it = share_sizes_.find(share);
  return it == share_sizes_.end() ? Size() : it->second;
}

uint64_t RequestMemory::WeightOfPart(RequestShare share) const {
  return weights_[IsLasting(share) ? 1 : 0];
}

void RequestMemory::Erase(const RequestKey& key) {
  const Digest digest = DigestOf(key);
  Part& part = parts_[PartOf(digest)];
  const auto it = part.find(digest);
  CHECK(it != part.end());
  Subtract(*it->second);
  part.erase(it);
  ShrinkIfSparse(&part);
  order_.erase(key);
  changed_.Mark(key);
}

}  // namespace holdfast
