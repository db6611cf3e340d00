#include "base/closest_name.h"

#include <algorithm>
#include <cstddef>
#include <numeric>

#include "absl/strings/ascii.h"

namespace holdfast {
namespace {

constexpr size_t kTypedNameBytesMax = 256;

// The optimal string alignment distance. It keeps the last three rows of the usual table.
size_t EditsBetween(const std::string& from, const std::string& to) {
  std::vector<size_t> older(to.size() + 1);
  std::vector<size_t> last(to.size() + 1);
  std::vector<size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= from.size(); ++i) {
    older.swap(last);
    last.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= to.size(); ++j) {
      const size_t replaced = from[i - 1] == to[j - 1] ? last[j - 1] : last[j - 1] + 1;
      row[j] = std::min({replaced, last[j] + 1, row[j - 1] + 1});
      if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1]) {
        row[j] = std::min(row[j], older[j - 2] + 1);
      }
    }
  }
  return row.back();
}

}  // namespace

std::optional<std::string> ClosestName(std::string_view typed,
                                       const std::vector<std::string>& names) {
  if (typed.size() > kTypedNameBytesMax) return std::nullopt;
  const std::string wanted = absl::AsciiStrToLower(std::string(typed));
  const size_t edits_max = wanted.size() > 5 ? 2 : 1;
  std::optional<std::string> closest;
  size_t best_rank = edits_max + 2;
  for (const std::string& name : names) {
    const std::string lower = absl::AsciiStrToLower(name);
    size_t rank = wanted.size() >= 3 && lower.starts_with(wanted) ? edits_max + 1 : best_rank;
    if (lower.size() <= wanted.size() + edits_max) {
      // Replacing all of a very short word leads to any other.
      const size_t edits = EditsBetween(wanted, lower);
      if (edits <= edits_max && edits < wanted.size()) rank = edits;
    }
    if (rank >= best_rank) continue;
    best_rank = rank;
    closest = name;
  }
  return closest;
}

}  // namespace holdfast
