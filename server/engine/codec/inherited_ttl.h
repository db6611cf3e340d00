// A move or a restore of single queues enqueues a job with the rest of its ttl, which sets
// Job::has_own_ttl. The payload shows whether that ttl may be *inherited* from a queue.
//
// A move marks the encoded provenance. The mark describes one arrival, so DecodeProvenance drops
// it. A restore uses the public API, and is recognized only by RestoreKeyOf.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_INHERITED_TTL_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_INHERITED_TTL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "server/engine/codec/payload_codec.h"

namespace holdfast {

inline constexpr uint8_t kProvenanceInheritsTtl = 128;
inline constexpr char kRestoreKeyPrefix[] = "backup:";  // then the cluster, ':' and the job's id

// A command with such a provenance needs kLevelOfPushReceipts.
void MarkInheritedTtl(std::string* provenance);
// `payload` is encoded.
bool HasInheritedTtlMark(std::string_view payload);

// The key under which a restore may have added the job. Below kLevelOfRestoreKeys, it took the
// place of the dedup key.
std::string_view RestoreKeyOf(const PayloadView& payload);

// True if the payload has the mark, or comes from a restore.
bool MayHaveInheritedTtl(const PayloadView& payload);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_INHERITED_TTL_H_
