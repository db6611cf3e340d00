#include "queue/tables/catalog.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "queue/model/state_hash.h"

namespace holdfast {
namespace {

std::string_view CatalogSectionOf(std::string_view key) { return key.substr(0, key.find('/')); }

// Includes the row's bookkeeping.
uint64_t CatalogBytesOf(std::string_view key, std::string_view value) {
  return 128 + key.size() + value.size();
}

bool AreValidCatalogWrites(const std::vector<CatalogWrite>& writes) {
  if (writes.empty() || writes.size() > kCatalogWritesMax) return false;
  std::set<std::string_view> keys;
  return std::all_of(writes.begin(), writes.end(), [&keys](const CatalogWrite& write) {
    return !write.key.empty() && write.key.size() <= kCatalogKeyBytesMax &&
           write.value.value_or("").size() <= kCatalogValueBytesMax &&
           keys.insert(write.key).second;
  });
}

}  // namespace

const CatalogRow* Catalog::Find(std::string_view key) const {
  const auto row = rows_.find(key);
  return row == rows_.end() ? nullptr : &row->second;
}

Catalog::Sums Catalog::SectionSums(std::string_view key) const {
  const auto section = sections_.find(CatalogSectionOf(key));
  return section == sections_.end() ? Sums() : section->second;
}

uint64_t Catalog::StampOf(std::string_view key) const { return SectionSums(key).hash; }

OutcomeCode Catalog::Check(const std::vector<CatalogWrite>& writes) const {
  if (!AreValidCatalogWrites(writes)) return OutcomeCode::kInvalidArgument;
  for (const CatalogWrite& write : writes) {
    const CatalogRow* const row = Find(write.key);
    const uint64_t version = row == nullptr ? 0 : row->version;
    if (write.version != kAnyVersion && write.version != version)
      return OutcomeCode::kRecordChanged;
  }
  return HasRoomFor(writes) ? OutcomeCode::kOk : OutcomeCode::kCatalogFull;
}

bool Catalog::HasRoomFor(const std::vector<CatalogWrite>& writes) const {
  uint64_t all = all_.bytes;
  std::map<std::string_view, uint64_t> sections;
  for (const CatalogWrite& write : writes) {
    const CatalogRow* const row = Find(write.key);
    const uint64_t freed = row == nullptr ? 0 : CatalogBytesOf(write.key, row->value);
    const uint64_t taken = write.value.has_value() ? CatalogBytesOf(write.key, *write.value) : 0;
    uint64_t& bytes =
        sections.try_emplace(CatalogSectionOf(write.key), SectionSums(write.key).bytes)
            .first->second;
    bytes = bytes - freed + taken;
    all = all - freed + taken;
  }
  const auto fits = [](const auto& section) { return section.second <= kSectionBytesMax; };
  return all <= kBytesMax && std::all_of(sections.begin(), sections.end(), fits);
}

void Catalog::Write(const std::vector<CatalogWrite>& writes, uint64_t version) {
  for (const CatalogWrite& write : writes) {
    Erase(write.key);
    if (write.value.has_value()) Restore(write.key, {version, std::string(*write.value)});
    changed_.Mark(std::string(write.key));
  }
}

void Catalog::Restore(std::string_view key, CatalogRow row) {
  const uint64_t hash = HashOf(key, row);
  for (Sums* const sums : {&all_, &sections_[std::string(CatalogSectionOf(key))]}) {
    sums->bytes += CatalogBytesOf(key, row.value);
    sums->hash += hash;
  }
  const bool added = rows_.emplace(key, std::move(row)).second;
  CHECK(added);
}

void Catalog::Erase(std::string_view key) {
  const auto row = rows_.find(key);
  if (row == rows_.end()) return;
  const auto section = sections_.find(CatalogSectionOf(key));
  const uint64_t hash = HashOf(key, row->second);
  for (Sums* const sums : {&all_, &section->second}) {
    sums->bytes -= CatalogBytesOf(key, row->second.value);
    sums->hash -= hash;
  }
  if (section->second.bytes == 0) sections_.erase(section);
  rows_.erase(row);
}

}  // namespace holdfast
