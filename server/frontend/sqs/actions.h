// The 23 actions of SQS, with their permissions, and the state that they share.
//
// Error messages use SQS's wording where it is known, because some clients match on it.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_ACTIONS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_ACTIONS_H_

#include <memory>
#include <string_view>

#include "base/types.h"
#include "server/engine/engine.h"
#include "server/frontend/sqs/call.h"
#include "server/frontend/sqs/handles.h"
#include "server/frontend/sqs/settings_cache.h"
#include "server/frontend/sqs/sqs_api.h"

namespace holdfast::sqs {

struct ActionState {
  explicit ActionState(const ApiOptions& options);

  // The time that log time follows. Steps of the wall clock do not move it.
  LogTime ClusterTime() const;

  const MessageHandles handles;
  const WallShift wall_shift;
  SettingsCache settings;
};

std::shared_ptr<ActionState> NewActionState(const ApiOptions& options);
inline ActionState& ActionStateOf(const CallPtr& call) { return *call->environment().state; }

// nullptr if there is none.
const Action* FindAction(std::string_view name);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_ACTIONS_H_
