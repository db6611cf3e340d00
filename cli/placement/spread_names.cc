#include "cli/placement/spread_names.h"

#include <algorithm>
#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/mutant.h"
#include "base/printable.h"
#include "queue/model/command.h"

namespace holdfast {
namespace {

constexpr std::string_view kFifoEnding = ".fifo";
// One name in `shards` fits, so the chance that the search fails is e^-100.
constexpr uint64_t kPartTriesPerShard = 100;

std::string NameOfPart(std::string_view queue, uint32_t part, QueueSpread spread) {
  // The name ".fifo" stays whole, because no name may begin with "-".
  const bool is_fifo = queue.ends_with(kFifoEnding) && queue != kFifoEnding &&
                       !MutantIs(Mutant::kPartSuffixAfterFifo);
  const std::string ending(is_fifo ? kFifoEnding : "");
  const uint32_t ahead = ShardOfQueue(queue, spread.shards).value() + part;
  const ShardId wanted(MutantIs(Mutant::kPartsDoNotWrap) ? std::min(ahead, spread.shards - 1)
                                                         : ahead % spread.shards);
  const std::string stem =
      absl::StrCat(std::string(queue.substr(0, queue.size() - ending.size())), "-", part, "-");
  std::string name;
  for (uint64_t k = MutantIs(Mutant::kPartSearchFromOne) ? 1 : 0;; ++k) {
    CHECK(k < kPartTriesPerShard * spread.shards);
    name.assign(stem).append(std::to_string(k)).append(ending);
    if (ShardOfQueue(name, spread.shards) == wanted) return name;
  }
}

}  // namespace

absl::StatusOr<std::vector<std::string>> SpreadNames(std::string_view queue, QueueSpread spread) {
  std::vector<std::string> names = {std::string(queue)};
  if (!IsValidQueueName(queue)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", Printable(names[0]), "' is not a queue's name. A name has 1 to ", kQueueNameBytesMax,
        " letters, digits and -+/;.$_(), and does not begin with -"));
  }
  if (spread.parts == 0 || spread.parts > kQueuePartsMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a queue can have 1 to ", kQueuePartsMax, " parts, not ", spread.parts));
  }
  if (spread.parts > spread.shards) {
    return absl::InvalidArgumentError(
        absl::StrCat(spread.parts, " parts need as many shards, and the cluster has only ",
                     spread.shards, ". Ask for fewer parts"));
  }
  for (uint32_t part = 1; part < spread.parts; ++part) {
    const size_t bytes = names.emplace_back(NameOfPart(queue, part, spread)).size();
    if (bytes <= kQueueNameBytesMax) continue;
    return absl::InvalidArgumentError(absl::StrCat("the name of part ", part, " would have ", bytes,
                                                   " bytes, and the limit is ", kQueueNameBytesMax,
                                                   ". Start from a shorter name"));
  }
  return names;
}

}  // namespace holdfast
