// Protects the jobs of a work queue that begins to push. Its producers may know nothing of that, so
// a job that matches no subscriber must not be dropped, however much later it arrives.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_FORMER_WORK_QUEUE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_FORMER_WORK_QUEUE_H_

#include <optional>

#include "server/api/setting_warnings.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/settings/push_editor.h"

namespace holdfast {

// The last step of an edit, which found the settings `before`. Adds kUnmatchedLabel if a queue that
// has had jobs or workers begins to push, and removes it when a queue stops. Returns the guard if
// the queue gets its first subscriber, and has lately had a worker.
SettingWarnings GuardFormerWorkQueue(const std::optional<PushSettings>& before, QueueDraft* draft);
// False if QueueDraft::has_known_workers would make no difference to GuardFormerWorkQueue.
bool DependsOnWorkers(const std::optional<PushSettings>& before, const QueueDraft& draft);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_FORMER_WORK_QUEUE_H_
