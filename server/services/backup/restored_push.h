// A restore may be a drill or a test copy, which must not call the receivers of the original. So
// push queues that have URLs come back paused, unless the operator says otherwise.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_RESTORED_PUSH_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_RESTORED_PUSH_H_

#include <cstdint>

#include "queue/model/records.h"

namespace holdfast {

enum class RestoredPushes : uint8_t { kPause, kResume };

inline constexpr char kRestoredPushReason[] = "restored from a backup; resume it to push";

// False for a queue that does not push, or pushes only to other queues.
bool PushesToUrls(const QueueRecord& queue);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_RESTORED_PUSH_H_
