// `holdfast cluster check`: whether a cluster is fit for production.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_SECURITY_CLUSTER_CHECK_H_
#define HOLDFAST_CLI_SECURITY_CLUSTER_CHECK_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/time/time.h"
#include "cli/flags/context.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

// Each says what is wrong and what to do, or returns "". REQUIRES: the response to GetCluster.
std::string WhyClusterIsOpen(const v1::ClusterView& view);
std::string WhyBackupIsMissing(const v1::ClusterView& view, absl::Time now);
std::string WhyNoNodeCanBeLost(const v1::ClusterView& view);
std::string WhyNodeCannotRestart(const v1::ClusterView& view);

void AddClusterCheckCommand(CLI::App* cluster, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SECURITY_CLUSTER_CHECK_H_
