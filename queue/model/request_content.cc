#include "queue/model/request_content.h"

#include <variant>

#include "queue/model/state_hash.h"

namespace holdfast {

uint64_t RequestContentOf(const Command& command, FeatureLevel level) {
  const RequestIdentity& request = command.request;
  if (!request.has_digest() || request.in_slot() || request.sequence != 0) return 0;
  const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
  // An edit builds its payload from the job, which its first call has replaced.
  if (enqueue == nullptr || enqueue->edits != JobId() || level < kLevelOfRequestContents) return 0;
  // Delays are left out, because a retry may compute them again from a fixed time.
  RecordHash hash(0);
  if (level >= kLevelOfGuards) {
    if (!command.rejects.is_guarded) return 0;
    for (const JobSpec& spec : enqueue->jobs) hash.Add(ContentOf(spec), 0);
    return (hash.Finish() | 3) - 1;
  }
  for (const JobSpec& spec : enqueue->jobs) hash.Add(spec.payload_digest, spec.payload_size_bytes);
  return hash.Finish() | 1;
}

}  // namespace holdfast
