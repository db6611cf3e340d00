#include "server/api/message_key.h"

#include <string>

#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/api/message_step.h"
#include "server/api/validation.h"

namespace holdfast {

Violation CheckJobKey(const v1::JobKey& key) {
  if (Violation violation = CheckQueueName("key.queue", key.queue())) return violation;
  if (key.parent_id() != 0 || !key.step().empty()) {
    if (!key.dedup_key().empty()) {
      return MakeViolation("key.dedup_key", "cannot be combined with parent_id and step");
    }
    if (Violation violation = CheckJobId("key.parent_id", key.parent_id())) return violation;
    return CheckStepName("key.step", key.step());
  }
  if (key.dedup_key().empty()) return MakeViolation("key.dedup_key", "must not be empty");
  return CheckLength("key.dedup_key", key.dedup_key(), kDedupKeyBytesMax);
}

std::string DedupKeyOf(const v1::JobKey& key) {
  return key.parent_id() == 0 ? key.dedup_key() : ChildKey(JobId(key.parent_id()), key.step());
}

Failure UnknownKeyFailure(const v1::JobKey& key) {
  Failure failure = FailureOf(OutcomeCode::kJobNotFound);
  if (key.parent_id() != 0) {
    failure.message =
        "The queue has no such child. Either the parent has not reached that step yet, or the "
        "child has already ended. `holdfast jobs tree` shows the parent's steps.";
    return failure;
  }
  failure.message =
      "The queue does not remember such a key, or the key's job has finished. With the dedup scope "
      "DONE, a key lasts until its job is finished or buried.";
  return failure;
}

}  // namespace holdfast
