#include "queue/model/pending.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/coding.h"

namespace holdfast {

std::string ParkedKey(JobId job, const JobSpec& spec) {
  std::string parked = {kParkedKeyMark, static_cast<char>(spec.dedup_scope),
                        static_cast<char>(spec.on_repeat)};
  PutVarint(&parked, job.value());
  PutVarint(&parked, static_cast<uint64_t>(spec.dedup_window.micros()));
  PutVarint(&parked, static_cast<uint64_t>(spec.max_delay.micros()));
  parked.append(spec.dedup_key);
  return parked;
}

JobSpec SpecOfParkedKey(std::string_view parked) {
  ByteReader in(parked);
  std::string_view head;
  uint64_t job = 0;
  uint64_t window = 0;
  uint64_t max_delay = 0;
  JobSpec spec;
  const bool is_whole = in.Skip(3, &head) && in.Varint(&job) && in.Varint(&window) &&
                        in.Varint(&max_delay) && in.Skip(in.remaining(), &spec.dedup_key);
  CHECK(is_whole && head[0] == kParkedKeyMark);
  spec.dedup_scope = static_cast<DedupScope>(head[1]);
  spec.on_repeat = static_cast<OnRepeat>(head[2]);
  spec.dedup_window = LogDuration::Micros(static_cast<int64_t>(window));
  spec.max_delay = LogDuration::Micros(static_cast<int64_t>(max_delay));
  return spec;
}

}  // namespace holdfast
