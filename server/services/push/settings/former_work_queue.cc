#include "server/services/push/settings/former_work_queue.h"

#include <utility>

#include "base/warnings/warning_table.h"
#include "queue/model/labels.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/unmatched_label.h"

namespace holdfast {
namespace {

bool HasAnySubscriber(const std::optional<PushSettings>& settings) {
  return settings.has_value() && !settings->subscribers.empty();
}

bool AddsFirstSubscriber(const std::optional<PushSettings>& before, const QueueDraft& draft) {
  return !HasAnySubscriber(before) && HasAnySubscriber(draft.push);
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
  if (!before.has_value() && (draft->has_had_jobs || draft->has_known_workers) &&
      labels.emplace(kUnmatchedLabel, kKeepUnmatched).second) {
    SetDraftLabels(labels, draft);
  }
  if (!AddsFirstSubscriber(before, *draft)) return {};
  if (draft->has_known_workers) return {{.kind = &kWarnWorkQueueBecomesTopic}};
  // The counts of a push queue show the work of its former subscribers.
  if (before.has_value() || draft->possible_work_span <= draft->workers_known_for) return {};
  return {{&kWarnWorkQueueBecomesTopic,
           "No worker is known, but the queue has reserved jobs, or some have left it."}};
}

bool DependsOnWorkers(const std::optional<PushSettings>& before, const QueueDraft& draft) {
  if (!before.has_value()) return draft.push.has_value();
  return AddsFirstSubscriber(before, draft);
}

}  // namespace holdfast
