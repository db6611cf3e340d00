// `holdfast cluster prepare`: writes the files of a new, secured cluster, all or none.
//
//   admin.env  admin.token  backup.key  certs/    stay with the operator
//   node-ID/                                      goes to /etc/holdfast on that node
//
// Thread-safety: not thread-safe; the command sets the process's umask.

#ifndef HOLDFAST_CLI_SECURITY_CLUSTER_PREPARE_H_
#define HOLDFAST_CLI_SECURITY_CLUSTER_PREPARE_H_

#include <CLI/CLI.hpp>

#include "cli/flags/context.h"

namespace holdfast {

void AddClusterPrepareCommand(CLI::App* cluster, CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SECURITY_CLUSTER_PREPARE_H_
