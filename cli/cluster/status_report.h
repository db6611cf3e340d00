// The output of `holdfast status`. It says that all is well only if it has seen everything.
//
// Bounds: the text has at most 30 lines. Thread-safety: a function without state.

#ifndef HOLDFAST_CLI_CLUSTER_STATUS_REPORT_H_
#define HOLDFAST_CLI_CLUSTER_STATUS_REPORT_H_

#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "cli/flags/own_access.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/manage/v1/support.pb.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// A further exit code. Documented in docs/cli.md.
inline constexpr int kExitNeedsAttention = 11;

// A part that the caller may not see is PERMISSION_DENIED.
struct StatusFacts {
  v1::NodeInfo node;
  OwnAccess access;
  absl::StatusOr<v1::ClusterView> cluster;
  absl::StatusOr<manage::v1::Overview> overview;
  absl::StatusOr<v1::ListQueuesResponse> queues;  // the first few, in the order of their trouble
  absl::StatusOr<manage::v1::ListWorkersResponse> workers;
  absl::StatusOr<manage::v1::GetDiagnosticsResponse> diagnostics;
};

struct StatusReport {
  int exit_code = 0;
  std::string text;
  nlohmann::json json = nlohmann::json::object();  // a part that is not known is null
};

StatusReport ReportStatus(const StatusFacts& facts);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLUSTER_STATUS_REPORT_H_
