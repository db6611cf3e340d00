#include "server/services/push/settings/former_work_queue.h"

#include <algorithm>
#include <utility>

#include "base/warnings/warning_table.h"
#include "queue/model/labels.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/unmatched_label.h"

namespace holdfast {
namespace {

constexpr char kUnmatchedAreBuried[] = "Jobs that match no filter will be buried.";

bool MayLeaveJobsUnmatched(const PushSettings& settings) {
  return !settings.subscribers.empty() && std::ranges::all_of(settings.subscribers, HasFilter);
}

// Does nothing if they do not fit.
void SetDraftLabels(QueueLabels::Map map, QueueDraft* draft) {
  QueueLabels labels(std::move(map));
  if (!labels.valid()) return;
  draft->options.labels = std::move(labels);
  draft->fields |= kFieldOf<&QueueOptions::labels>;
}

}  // namespace

SettingWarnings GuardFormerWorkQueue(const std::optional<PushSettings>& before, QueueDraft* draft) {
  QueueLabels::Map labels = draft->options.labels.map();
  if (!draft->push.has_value()) {
    if (before.has_value() && labels.erase(kUnmatchedLabel) > 0) SetDraftLabels(labels, draft);
    return {};
  }
  const PushSettings& after = *draft->push;
  const bool filters = MayLeaveJobsUnmatched(after);
  if (before.has_value()) {
    if (!filters || MayLeaveJobsUnmatched(*before) || !KeepsUnmatchedJobs(draft->options))
      return {};
    return {{&kWarnWorkQueueBecomesTopic, kUnmatchedAreBuried}};
  }
  const bool was_in_use = draft->has_had_jobs || draft->has_had_workers;
  if (!was_in_use || !labels.emplace(kUnmatchedLabel, kKeepUnmatched).second) return {};
  SetDraftLabels(labels, draft);
  if (filters) return {{&kWarnWorkQueueBecomesTopic, kUnmatchedAreBuried}};
  // A URL for a backlog that nobody works on is simply its first worker.
  const auto is_url = [](const PushSubscriber& each) { return each.queue.empty(); };
  if (!draft->has_had_workers && std::ranges::all_of(after.subscribers, is_url)) return {};
  return {{.kind = &kWarnWorkQueueBecomesTopic}};
}

}  // namespace holdfast
