#include "server/api/message_key.h"

#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/api/validation.h"

namespace holdfast {

Violation CheckJobKey(const v1::JobKey& key) {
  if (Violation violation = CheckQueueName("key.queue", key.queue())) return violation;
  if (key.dedup_key().empty()) return MakeViolation("key.dedup_key", "must not be empty");
  return CheckLength("key.dedup_key", key.dedup_key(), kDedupKeyBytesMax);
}

Failure UnknownKeyFailure() {
  Failure failure = FailureOf(OutcomeCode::kJobNotFound);
  failure.message =
      "The queue does not remember such a key, or the key's job has finished. With the dedup scope "
      "DONE, a key lasts until its job is finished or buried.";
  return failure;
}

}  // namespace holdfast
