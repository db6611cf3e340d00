#include "server/daemon/fence_mark.h"

#include <spdlog/spdlog.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/cluster/members/membership.h"

namespace holdfast {
namespace {

constexpr char kFenceMarkFile[] = "fenced";

absl::Status FencedError(const DataDir& data, const std::string& standby) {
  const uint64_t node = data.identity().node.value();
  return NoLongerMemberError(absl::StrCat(
      "node ", node, " is fenced: ", standby, " has taken over from cluster ",
      data.identity().cluster.cluster_id, ". The data in ", data.path(),
      " is outdated, but is not deleted. To use this machine again, add it to the new cluster as a "
      "standby, and start it on an empty --data-dir, with --join and without --initial-cluster"));
}

}  // namespace

absl::Status MarkAsFenced(const DataDir& data, NodeId standby) {
  const absl::Status stored =
      MutantIs(Mutant::kFenceNotStored)
          ? absl::OkStatus()
          : ReplaceFile(data.path(), kFenceMarkFile, data.identity().cluster.cluster_id + "\n",
                        Durability::kSynced);
  if (!stored.ok()) {
    spdlog::error("could not store the fence, so do not start this node again: {}",
                  stored.ToString());
  }
  return FencedError(data, absl::StrCat("standby ", standby.value()));
}

absl::Status CheckNotFenced(const DataDir& data) {
  ASSIGN_OR_RETURN(const std::string mark,
                   ReadIfThere(absl::StrCat(data.path(), "/", kFenceMarkFile)));
  // A recovery from this directory makes another cluster, to which the mark does not apply.
  const bool applies = mark.starts_with(data.identity().cluster.cluster_id);
  return applies ? FencedError(data, "a standby") : absl::OkStatus();
}

}  // namespace holdfast
