// The lists of leases and job ids in commands. Layout: FORMAT.md, "Command".
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_LIST_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_LIST_CODEC_H_

#include <cstdint>
#include <string>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "server/engine/codec/field_codec.h"

namespace holdfast {

template <class Leases>
void PutLeases(std::string* out, const Leases& leases, size_t max = kItemsPerCommandMax) {
  CHECK_LE(leases.size(), max);
  field_codec::Put(out, leases.size());
  for (const LeaseRef& lease : leases) {
    field_codec::Put(out, lease.job);
    field_codec::Put(out, lease.token);
  }
}
template <class Leases>
bool ReadLeases(ByteReader* in, Leases* leases, size_t max = kItemsPerCommandMax) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, max, 2, &count)) return false;
  leases->resize(count);
  for (LeaseRef& lease : *leases) {
    if (!field_codec::Read(in, &lease.job) || !field_codec::Read(in, &lease.token)) return false;
  }
  return true;
}

inline void PutJobs(std::string* out, const absl::InlinedVector<JobId, 1>& jobs) {
  CHECK_LE(jobs.size(), kItemsPerCommandMax);
  field_codec::Put(out, jobs.size());
  for (const JobId job : jobs) field_codec::Put(out, job);
}
inline bool ReadJobs(ByteReader* in, absl::InlinedVector<JobId, 1>* jobs) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, kItemsPerCommandMax, 1, &count)) return false;
  jobs->resize(count);
  for (JobId& job : *jobs) {
    if (!field_codec::Read(in, &job)) return false;
  }
  return true;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_LIST_CODEC_H_
