// What bare request ids were answered, each for its lifetime in log time.
//
// A full table refuses new requests; it never evicts, because a forgotten request could be done
// twice.
//
// Invariants: an entry counts iff now < its end, collected or not.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_REQUEST_MEMORY_H_
#define HOLDFAST_QUEUE_TABLES_REQUEST_MEMORY_H_

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "base/types.h"
#include "queue/model/records.h"
#include "queue/tables/changed_keys.h"
#include "queue/tables/packed_outcome.h"

namespace holdfast {

class RequestMemory {
 public:
  struct Digest {
    uint64_t high = 0;
    uint64_t low = 0;

    auto operator<=>(const Digest&) const = default;
    template <class H>
    friend H AbslHashValue(H h, const Digest& digest) {
      return H::combine(std::move(h), digest.high, digest.low);
    }
  };

  // The remembered RequestRow::sequence; nullopt if there is no entry.
  std::optional<uint64_t> Find(Digest digest, LogTime now) const;
  // REQUIRES: Find has found it.
  Outcome OutcomeOf(Digest digest) const;
  // RequestRow::content. 0 if there is no entry.
  uint64_t ContentOf(Digest digest) const;
  // When the entry ends. LogTime() if there is none.
  LogTime EndOf(Digest digest) const;
  // Remembers an outcome until `expires`.
  // REQUIRES: Find(digest, now) is nullopt, or a lower sequence.
  void Remember(Digest digest, RequestRow row, LogTime now, LogTime expires);
  void Restore(const RequestKey& key, RequestRow row);
  // Forgets at most `limit` ended entries; returns how many.
  size_t Collect(LogTime now, size_t limit);
  // True if a new request would not fit even after Collect(now, 2).
  bool Full(LogTime now, uint64_t max) const;

  size_t size() const { return order_.size(); }
  // The entries that are series.
  size_t series() const { return series_; }
  // Both include entries that have ended and are not collected yet.
  struct Size {
    uint64_t entries = 0;
    uint64_t weight = 0;  // the sum of WeightOf their outcomes
  };
  Size SizeOf(RequestShare share) const;
  // Of the part of the table that the share belongs to: the lasting ids, or all others.
  uint64_t WeightOfPart(RequestShare share) const;
  LogTime Earliest() const { return order_.empty() ? LogTime::Never() : order_.begin()->expires; }
  // The sum of the entries' hashes.
  uint64_t hash() const { return hash_; }
  // Keys that got a row, and keys whose row was replaced or erased. A key may be in both.
  std::vector<RequestKey> TakeAdded() { return added_.Take(); }
  std::vector<RequestKey> TakeChanged() { return changed_.Take(); }
  // False if it is gone.
  bool FindRow(const RequestKey& key, RequestRow* row) const;

 private:
  struct Entry {
    LogTime expires;
    RequestRow row;  // without its items and grants if these are packed
    uint64_t hash = 0;
    std::unique_ptr<const PackedOutcome> packed = nullptr;

    uint64_t weight() const { return packed == nullptr ? 1 : packed->weight(); }
    RequestRow WholeRow() const;
  };

  const Entry* FindEntry(Digest digest) const;
  // These two keep the sums.
  std::unique_ptr<const Entry> MakeEntry(const RequestKey& key, RequestRow&& row);
  void Subtract(const Entry& entry);
  void Erase(const RequestKey& key);

  // By pointer, and in parts by the digest's first bits: a table that grows moves all that it has
  // at once, 100 ms for a million rows, and everything waits meanwhile.
  using Part = absl::flat_hash_map<Digest, std::unique_ptr<const Entry>>;
  static constexpr int kPartBits = 6;
  static size_t PartOf(Digest digest) { return digest.high >> (64 - kPartBits); }

  std::array<Part, 1 << kPartBits> parts_;
  absl::btree_set<RequestKey> order_;                    // one for each entry
  absl::flat_hash_map<RequestShare, Size> share_sizes_;  // none is 0
  ChangedKeys<RequestKey> added_;
  ChangedKeys<RequestKey> changed_;
  size_t series_ = 0;
  std::array<uint64_t, 2> weights_ = {};  // by IsLasting
  uint64_t hash_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_REQUEST_MEMORY_H_
