// A restore or a recovery gives a cluster a new id, but its jobs keep theirs. A PushIdentity has
// both, so each shard with a push queue notes in its catalog which cluster had which job ids:
//
//   key    "former/", then the first job id that the cluster had not issued, in 16 hex digits
//   value  that cluster's id
//
// Later ids belong to the new cluster alone, because two restores of one backup issue the same.
//
// Bounds: one row for each restore or recovery.
// Thread-safety: functions without state. Ownership: views point into the arguments.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_FORMER_CLUSTERS_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_FORMER_CLUSTERS_H_

#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/tables/catalog.h"

namespace holdfast {

inline constexpr char kFormerClusterSection[] = "former/";

inline std::string FormerClusterKey(JobId end) {
  return absl::StrCat(kFormerClusterSection, absl::Hex(end.value(), absl::kZeroPad16));
}

// The cluster that issued the job's id: a former one, or else `own`. `rows`: of the job's shard.
inline std::string_view ClusterOfJob(const Catalog::Rows& rows, JobId job, std::string_view own) {
  const auto row = rows.empty() ? rows.end() : rows.upper_bound(FormerClusterKey(job));
  const bool is_former = row != rows.end() && row->first.starts_with(kFormerClusterSection);
  return is_former ? row->second.value : own;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_FORMER_CLUSTERS_H_
