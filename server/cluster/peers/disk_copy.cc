#include "server/cluster/peers/disk_copy.h"

#include <grpcpp/client_context.h>

#include "absl/strings/str_cat.h"
#include "base/grpc_deadline.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/cluster/peers/node_channel.h"

namespace holdfast {

absl::Status CheckOriginalIsDown(const OriginalOptions& options) {
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(options.patience));
  peer::v1::NodeReport report;
  const grpc::Status status =
      peer::v1::Report::NewStub(MakeNodeChannel(options.address, "", options.dialer))
          ->GetReport(&context, peer::v1::GetReportRequest(), &report);
  const bool is_original = status.ok() && report.cluster_id() == options.cluster_id &&
                           report.disk_id() == options.disk.value();
  if (!is_original) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "node ", options.node.value(), " already runs at ", options.address, ", and ",
      options.data_dir,
      " is a copy of its disk. Two processes with one disk would take each other's place in the "
      "cluster. To look into the copy, make it a cluster of its own: holdfast cluster recover "
      "--unsafe --data-dir ",
      options.data_dir, ". To add a node, use holdfast cluster add and an empty directory"));
}

}  // namespace holdfast
