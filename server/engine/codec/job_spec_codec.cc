#include "server/engine/codec/job_spec_codec.h"

#include <array>
#include <cstdint>

#include "base/check.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

using field_codec::Put;
using field_codec::Read;
using field_codec::ReadFlags;
using field_codec::WriteVarint;

enum JobFlag : uint8_t {
  kHasPriority = 1,
  kHasDelay = 2,
  kHasLease = 4,
  kHasTtl = 8,
  kHasDedupKey = 16,
  kHasMore = 32,
  kNamesGroup = 64,
  kHasRestoreKey = 128,
  kAllJobFlags = 255,
};
// In a second byte, where the first says so.
enum MoreJobFlag : uint8_t {
  kHasDedupWindow = 1,
  kBeginsBuried = 2,
  kHasPast = 4,
  kScopeUnit = 8,  // two bits: the DedupScope
  kReplacesEarlier = 32,
  kHasKeep = 64,
  kHasMaxDelay = 128,
};

uint8_t MoreFlagsOf(const JobSpec& spec) {
  // Few jobs have any, and tests that pass cost less than the bits.
  const bool has_window = spec.dedup_window != LogDuration() || spec.or_queue_window;
  if (!has_window && !spec.buried && !spec.past.has_value() &&
      spec.dedup_scope == DedupScope::kWindow && spec.on_repeat == OnRepeat::kKeep &&
      spec.keep_seconds == 0 && spec.max_delay == LogDuration()) {
    return 0;
  }
  return static_cast<uint8_t>(
      (has_window ? kHasDedupWindow : 0) | (spec.buried ? kBeginsBuried : 0) |
      (spec.past.has_value() ? kHasPast : 0) | (static_cast<int>(spec.dedup_scope) * kScopeUnit) |
      (spec.on_repeat == OnRepeat::kReplace ? kReplacesEarlier : 0) |
      (spec.keep_seconds == 0 ? 0 : kHasKeep) |
      (spec.max_delay == LogDuration() ? 0 : kHasMaxDelay));
}

void PutMore(std::string* out, uint8_t more, const JobSpec& job) {
  PutFixed8(out, more);
  if (job.or_queue_window) Put(out, LogDuration());
  if ((more & kHasDedupWindow) != 0) Put(out, job.dedup_window);
  if ((more & kHasKeep) != 0) Put(out, uint64_t{job.keep_seconds});
  if ((more & kHasMaxDelay) != 0) Put(out, job.max_delay);
  if (!job.past.has_value()) return;
  const JobPast& past = *job.past;
  Put(out, past.id);
  Put(out, past.created);
  Put(out, past.delay);
  for (const uint32_t count :
       {past.reserves, past.timeouts, past.releases, past.buries, past.kicks}) {
    Put(out, uint64_t{count});
  }
}
bool ReadPast(ByteReader* in, JobPast* past) {
  return Read(in, &past->id) && Read(in, &past->created) && Read(in, &past->delay) &&
         Read(in, &past->reserves) && Read(in, &past->timeouts) && Read(in, &past->releases) &&
         Read(in, &past->buries) && Read(in, &past->kicks);
}
bool ReadDedupWindow(ByteReader* in, JobSpec* job) {
  if (!Read(in, &job->dedup_window)) return false;
  job->or_queue_window = job->dedup_window == LogDuration();
  return !job->or_queue_window || Read(in, &job->dedup_window);
}
bool ReadMore(ByteReader* in, JobSpec* job) {
  uint8_t more = 0;
  if (!in->Fixed8(&more) || more == 0) return false;
  job->buried = (more & kBeginsBuried) != 0;
  job->dedup_scope = static_cast<DedupScope>(more / kScopeUnit % 4);
  if ((more & kReplacesEarlier) != 0) job->on_repeat = OnRepeat::kReplace;
  return ((more & kHasDedupWindow) == 0 || ReadDedupWindow(in, job)) &&
         ((more & kHasKeep) == 0 || (Read(in, &job->keep_seconds) && job->keep_seconds != 0)) &&
         ((more & kHasMaxDelay) == 0 ||
          (Read(in, &job->max_delay) && job->max_delay != LogDuration())) &&
         ((more & kHasPast) == 0 || ReadPast(in, &job->past.emplace()));
}

}  // namespace

bool ReadJobSpec(ByteReader* in, JobSpec* job, std::string_view* payload) {
  uint8_t flags = 0;
  const bool ok = ReadFlags(in, kAllJobFlags, &flags) &&
                  ((flags & kHasPriority) == 0 || Read(in, &job->priority)) &&
                  ((flags & kHasDelay) == 0 || Read(in, &job->delay)) &&
                  ((flags & kHasLease) == 0 || Read(in, &job->lease)) &&
                  ((flags & kHasTtl) == 0 || Read(in, &job->ttl)) &&
                  ((flags & kHasDedupKey) == 0 || in->Bytes(&job->dedup_key)) &&
                  ((flags & kHasMore) == 0 || ReadMore(in, job)) &&
                  ((flags & kNamesGroup) == 0 || (in->Bytes(&job->group) && !job->group.empty())) &&
                  ((flags & kHasRestoreKey) == 0 ||
                   (in->Bytes(&job->restore_key) && !job->restore_key.empty())) &&
                  Read(in, &job->payload_size_bytes) && in->Fixed64(&job->payload_digest) &&
                  in->Skip(job->payload_size_bytes, payload);
  if (ok && job->dedup_scope == DedupScope::kNaming) job->content_digest = ContentDigest(*payload);
  return ok;
}

void PutJobSpec(std::string* out, const JobSpec& spec, size_t payload_size) {
  CHECK_LE(payload_size, kPayloadBytesMax);
  std::array<char, 1 + 5 * field_codec::kVarintBytesMax> buffer = {};
  char* const head = buffer.data();
  char* p = head + 1;
  uint8_t flags = 0;
  const auto field = [&](JobFlag flag, uint64_t v) {
    if (v == 0) return;
    flags |= flag;
    p = WriteVarint(p, v);
  };
  field(kHasPriority, spec.priority);
  field(kHasDelay, static_cast<uint64_t>(spec.delay.micros()));
  field(kHasLease, static_cast<uint64_t>(spec.lease.micros()));
  field(kHasTtl, static_cast<uint64_t>(spec.ttl.micros()));
  const uint8_t more = MoreFlagsOf(spec);
  if (!spec.dedup_key.empty()) flags |= kHasDedupKey;
  if (more != 0) flags |= kHasMore;
  if (!spec.group.empty()) flags |= kNamesGroup;
  if (!spec.restore_key.empty()) flags |= kHasRestoreKey;
  head[0] = static_cast<char>(flags);
  if ((flags & (kHasDedupKey | kHasMore | kNamesGroup | kHasRestoreKey)) == 0) {
    p = WriteVarint(p, payload_size);
    out->append(head, static_cast<size_t>(p - head));
  } else {
    out->append(head, static_cast<size_t>(p - head));
    if (!spec.dedup_key.empty()) PutBytes(out, spec.dedup_key);
    if (more != 0) PutMore(out, more, spec);
    if (!spec.group.empty()) PutBytes(out, spec.group);
    if (!spec.restore_key.empty()) PutBytes(out, spec.restore_key);
    PutVarint(out, payload_size);
  }
}

}  // namespace holdfast
