#include "server/cluster/placement/placement_words.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace holdfast {
namespace {

constexpr size_t kIdsInWordsMax = 6;

template <class Id>
std::string IdsInWords(const char* noun, const std::vector<Id>& ids) {
  std::string words = absl::StrCat(noun, ids.size() == 1 ? " " : "s ");
  const size_t shown = std::min(ids.size(), kIdsInWordsMax);
  for (size_t i = 0; i < shown; ++i) {
    if (i > 0) words += i + 1 == ids.size() ? " and " : ", ";
    absl::StrAppend(&words, ids[i].value());
  }
  if (shown < ids.size()) absl::StrAppend(&words, " and ", ids.size() - shown, " more");
  return words;
}

}  // namespace

std::string NodeInWords(NodeId node) { return absl::StrCat("node ", node.value()); }

std::string NodesInWords(const std::vector<NodeId>& nodes) { return IdsInWords("node", nodes); }

std::string ShardsInWords(const std::vector<ShardId>& shards) {
  return IdsInWords("shard", shards);
}

std::string OneOrMany(size_t count, std::string_view one, std::string_view many) {
  return std::string(count == 1 ? one : many);
}

std::string MicrosInWords(int64_t micros) {
  return absl::FormatDuration(absl::Ceil(absl::Microseconds(micros), absl::Seconds(1)));
}

}  // namespace holdfast
