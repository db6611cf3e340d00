// The argument NODE of the commands that act on one member.

#ifndef HOLDFAST_CLI_CLUSTER_NODE_ARGUMENT_H_
#define HOLDFAST_CLI_CLUSTER_NODE_ARGUMENT_H_

#include <CLI/CLI.hpp>
#include <cstdint>

namespace holdfast {

// Requires a node's id, and explains the mistake if it gets a name, an address or a list.
void AddNodeArgument(CLI::App* command, uint64_t* node);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLUSTER_NODE_ARGUMENT_H_
