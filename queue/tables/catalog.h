// Small versioned rows that all nodes agree on, such as tokens and bulk tasks. Values are opaque.
//
// A key's *section* is the part before its first '/'. Each section has a separate bound and stamp,
// so one user of the catalog neither crowds out nor disturbs another.
//
// Bounds: all rows are in memory: kBytesMax, of which a section may take kSectionBytesMax.
// Thread-safety: thread-compatible. Pointers are valid until the next command.

#ifndef HOLDFAST_QUEUE_TABLES_CATALOG_H_
#define HOLDFAST_QUEUE_TABLES_CATALOG_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "queue/tables/changed_keys.h"

namespace holdfast {

class Catalog {
 public:
  static constexpr uint64_t kSectionBytesMax = 48 << 20;
  static constexpr uint64_t kBytesMax = 192 << 20;

  using Rows = std::map<std::string, CatalogRow, std::less<>>;

  const Rows& rows() const { return rows_; }
  // nullptr if there is none.
  const CatalogRow* Find(std::string_view key) const;
  // A hash of all rows in the key's section; 0 if it has none.
  uint64_t StampOf(std::string_view key) const;
  // The sum of the rows' hashes.
  uint64_t hash() const { return all_.hash; }

  // kOk, kInvalidArgument, kRecordChanged or kCatalogFull.
  OutcomeCode Check(const std::vector<CatalogWrite>& writes) const;
  // REQUIRES: Check(writes) is kOk.
  void Write(const std::vector<CatalogWrite>& writes, uint64_t version);
  // REQUIRES: there is no such row.
  void Restore(std::string_view key, CatalogRow row);

  std::vector<std::string> TakeChanged() { return changed_.Take(); }

 private:
  struct Sums {
    uint64_t bytes = 0;
    uint64_t hash = 0;
  };

  Sums SectionSums(std::string_view key) const;
  bool HasRoomFor(const std::vector<CatalogWrite>& writes) const;
  void Erase(std::string_view key);

  Rows rows_;
  std::map<std::string, Sums, std::less<>> sections_;  // none is empty
  Sums all_;
  ChangedKeys<std::string> changed_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_CATALOG_H_
