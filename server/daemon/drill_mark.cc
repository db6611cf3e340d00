#include "server/daemon/drill_mark.h"

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/cluster/recovery/prepared_recovery.h"

namespace holdfast {
namespace {

constexpr char kDrillMarkFile[] = "drill";

std::string DrillMarkPath(const DataDir& data) {
  return absl::StrCat(data.path(), "/", kDrillMarkFile);
}

}  // namespace

absl::Status MarkAsDrill(const DataDir& data) {
  return ReplaceFile(data.path(), kDrillMarkFile,
                     "A node that starts with this file pushes no jobs.\n", Durability::kSynced);
}

absl::Status RemoveDrillMark(const DataDir& data) {
  RETURN_IF_ERROR(RemoveRecoveryFiles(DrillMarkPath(data)));
  return SyncDirectory(data.path());
}

absl::StatusOr<bool> HasDrillMark(const DataDir& data) {
  ASSIGN_OR_RETURN(const std::string mark, ReadIfThere(DrillMarkPath(data)));
  return !mark.empty();
}

std::string DrillMarkWarning(const DataDir& data) {
  return absl::StrCat(
      "this node was recovered as a drill, so it pushes no jobs. If it replaces the old cluster, "
      "delete ",
      Printable(DrillMarkPath(data)), " before its next start");
}

}  // namespace holdfast
