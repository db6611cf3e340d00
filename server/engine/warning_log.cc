#include "server/engine/warning_log.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <string>

#include "base/check.h"
#include "base/log_limit.h"
#include "base/logging.h"
#include "base/warnings/warning_table.h"

namespace holdfast {
namespace {

// By WarningCause's numbers.
constexpr const WarningKind* kKindsOfCauses[] = {&kWarnDelayBeyondTtl,
                                                 &kWarnJobWithoutGroup,
                                                 &kWarnDelayedJobOvertaken,
                                                 nullptr,
                                                 &kWarnFollowUpDropped,
                                                 nullptr,
                                                 &kWarnBatchStaysFailed,
                                                 nullptr,
                                                 &kWarnCleanupPending,
                                                 nullptr,
                                                 nullptr,
                                                 &kWarnBuriedKeyTaken,
                                                 &kWarnMessagesUnread,
                                                 &kWarnStepsNearLimit,
                                                 &kWarnDuplicateOfCancelledJob,
                                                 &kWarnJobWithoutGroup};
static_assert(std::size(kKindsOfCauses) == kWarningCauses);

struct WarningTally {
  std::atomic<uint64_t> count{0};
  LogLimit lines;
};

WarningTally& TallyOfWarning(const WarningKind& kind) {
  static WarningTally tallies[std::size(kWarningTable)];
  const auto* const row = std::ranges::find(kWarningTable, &kind);
  CHECK(row != std::end(kWarningTable));
  return tallies[row - std::begin(kWarningTable)];
}

}  // namespace

const WarningKind* WarningKindOf(WarningCause cause) {
  return kKindsOfCauses[static_cast<size_t>(cause)];
}

void NoteWarning(const WarningKind& kind, std::string_view queue, std::string_view detail) {
  WarningTally& tally = TallyOfWarning(kind);
  ++tally.count;
  if (const uint64_t calls = tally.lines.Count(); calls > 0) {
    LogEvent(Severity::kWarning, "call_warning", kind.Message(detail),
             {{"code", std::string(kind.code)}, {"queue", std::string(queue)}, {"calls", calls}});
  }
}

uint64_t WarningCount(const WarningKind& kind) { return TallyOfWarning(kind).count; }

}  // namespace holdfast
