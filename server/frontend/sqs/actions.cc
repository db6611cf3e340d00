#include "server/frontend/sqs/actions.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "server/auth/permissions.h"
#include "server/auth/rules.h"
#include "server/frontend/sqs/handlers.h"

namespace holdfast::sqs {
namespace {

using auth::Permission;

void RefusePolicies(const CallPtr& call) {
  call->Fail(ErrorCode::kUnsupportedOperation,
             "Holdfast has no IAM policies, so it does not support AddPermission and "
             "RemovePermission. Give tokens permissions with `holdfast token create`.");
}

constexpr Action ActionRow(auth::Rule rule, void (*serve)(const CallPtr&),
                           QueueSource queue = QueueSource::kUrl) {
  return {rule.action.substr(std::string_view("sqs ").size()), rule, queue, serve};
}

// The most frequent ones come first.
constexpr Action kActionTable[] = {
    ActionRow({"sqs ReceiveMessage", Permission::kWork, {}, auth::kMayWait}, ReceiveMessage),
    ActionRow({"sqs SendMessage", Permission::kEnqueue}, SendMessage),
    ActionRow({"sqs DeleteMessage", Permission::kWork}, DeleteMessage),
    ActionRow({"sqs SendMessageBatch", Permission::kEnqueue}, SendMessageBatch),
    ActionRow({"sqs DeleteMessageBatch", Permission::kWork}, DeleteMessageBatch),
    ActionRow({"sqs ChangeMessageVisibility", Permission::kWork}, ChangeMessageVisibility),
    ActionRow({"sqs ChangeMessageVisibilityBatch", Permission::kWork},
              ChangeMessageVisibilityBatch),
    // Frameworks call these three at startup, so any permission for a queue allows them.
    ActionRow({"sqs GetQueueUrl", std::nullopt, {}, auth::kAnyPermission}, GetQueueUrl,
              QueueSource::kName),
    ActionRow({"sqs GetQueueAttributes", std::nullopt, {}, auth::kAnyPermission},
              GetQueueAttributes),
    ActionRow({"sqs ListQueues"}, ListQueues, QueueSource::kNone),
    ActionRow({"sqs ListQueueTags", Permission::kInspect}, ListQueueTags),
    ActionRow({"sqs ListDeadLetterSourceQueues", Permission::kInspect}, ListDeadLetterSourceQueues),
    ActionRow({"sqs CreateQueue", Permission::kManage}, CreateQueue, QueueSource::kName),
    ActionRow({"sqs SetQueueAttributes", Permission::kManage}, SetQueueAttributes),
    ActionRow({"sqs TagQueue", Permission::kManage}, TagQueue),
    ActionRow({"sqs UntagQueue", Permission::kManage}, UntagQueue),
    ActionRow({"sqs PurgeQueue", Permission::kManage}, PurgeQueue),
    ActionRow({"sqs DeleteQueue", Permission::kManage}, DeleteQueue),
    ActionRow({"sqs StartMessageMoveTask", Permission::kManage}, StartMessageMoveTask,
              QueueSource::kByAction),
    ActionRow({"sqs ListMessageMoveTasks", Permission::kInspect}, ListMessageMoveTasks,
              QueueSource::kByAction),
    ActionRow({"sqs CancelMessageMoveTask", Permission::kManage}, CancelMessageMoveTask,
              QueueSource::kByAction),
    ActionRow({"sqs AddPermission", Permission::kManage}, RefusePolicies),
    ActionRow({"sqs RemovePermission", Permission::kManage}, RefusePolicies),
};

}  // namespace

ActionState::ActionState(const ApiOptions& options)
    : handles(options.cluster_id), wall_shift(options.engine->Info().wall_shift) {}

LogTime ActionState::ClusterTime() const {
  // absl::Now extrapolates, so it misses a step of the wall clock for up to two seconds.
  const auto read = [this] {
    const int64_t ahead = wall_shift.cluster_ahead_micros ? wall_shift.cluster_ahead_micros() : 0;
    return ahead + absl::ToUnixMicros(absl::FromChrono(std::chrono::system_clock::now()));
  };
  // A step can spoil one reading. A time that is too early refuses no request.
  const int64_t first = read();
  return LogTime() + LogDuration::Micros(std::min(first, read()));
}

std::shared_ptr<ActionState> NewActionState(const ApiOptions& options) {
  return std::make_shared<ActionState>(options);
}

const Action* FindAction(std::string_view name) {
  for (const Action& action : kActionTable) {
    if (action.name == name) return &action;
  }
  return nullptr;
}

}  // namespace holdfast::sqs
