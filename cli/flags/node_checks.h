// The checks that keep an option from reaching a node that ignores it.

#ifndef HOLDFAST_CLI_FLAGS_NODE_CHECKS_H_
#define HOLDFAST_CLI_FLAGS_NODE_CHECKS_H_

#include <string>

#include "absl/status/status.h"
#include "cli/flags/context.h"
#include "client/client.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

// UNIMPLEMENTED: the node's release would drop a job's group or a hold of a group. Needs no
// permission. Other errors: as Client::GetNodeInfo.
absl::Status CheckNodeKnowsGroups(Client* client);
// The same for anything else that came with groups, and for a result of NewerOptionOf. `feature`
// names it in the error.
absl::Status CheckNodeKnows(const std::string& feature, Client* client);
// The same for a field that no version number tells of, such as "holdfast.v1.BatchSpec.strict".
absl::Status CheckNodeKnowsField(const char* field, const std::string& feature, Client* client);
// The newest option of the job that needs CheckNodeKnows, or nullptr.
const char* NewerOptionOf(const v1::JobSpec& job);

// Call this before a filter is used. False after a complaint: the node would ignore the filter's
// group or `suspended`, and so select every job. It also gives a hint if group=ID seems to name a
// job's group.
bool CheckGroupFilter(CliContext* context, const std::string& queue, const v1::JobFilter& filter);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_NODE_CHECKS_H_
