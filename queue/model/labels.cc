#include "queue/model/labels.h"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "queue/model/state_hash.h"

namespace holdfast {

QueueLabels::QueueLabels(Map map) {
  if (map.empty()) return;
  size_t size = 0;
  RecordHash sum(20);
  for (const auto& [key, value] : map) {
    size += key.size() + value.size();
    sum.Add(key).Add(value);
  }
  shared_ = std::make_shared<const Shared>(
      Shared{.map = std::move(map), .bytes = size, .hash = sum.Finish()});
}

const QueueLabels::Map& QueueLabels::map() const {
  static const Map* const kNone = new Map();
  return empty() ? *kNone : shared_->map;
}

std::optional<std::string_view> QueueLabels::Find(std::string_view key) const {
  const auto found = map().find(key);
  if (found == map().end()) return std::nullopt;
  return found->second;
}

bool QueueLabels::valid() const {
  const auto fits = [](const Map::value_type& label) {
    return !label.first.empty() && label.first.size() <= kLabelKeyBytesMax &&
           label.second.size() <= kLabelValueBytesMax;
  };
  return map().size() <= kLabelsMax && bytes() <= kLabelBytesMax &&
         std::all_of(map().begin(), map().end(), fits);
}

std::strong_ordering QueueLabels::operator<=>(const QueueLabels& other) const {
  return map() <=> other.map();
}

size_t PooledBytesOf(const QueueLabels& labels) {
  constexpr size_t kBytesPerLabel = 100;
  const size_t bytes = labels.bytes() + kBytesPerLabel * labels.map().size();
  return bytes - std::min(bytes, kLabelAllowanceBytes);
}

}  // namespace holdfast
