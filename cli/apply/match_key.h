// A subscriber's filter in holdfast.yaml:
//
//   match:
//     region: eu
//     type: [paid, {prefix: refund.}]
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_MATCH_KEY_H_
#define HOLDFAST_CLI_APPLY_MATCH_KEY_H_

#include "absl/status/status.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

// Checks the form, and leaves the bounds to the server's checks.
absl::Status ReadMatchKey(const YamlNode& match, push::v1::Subscriber* out);
YamlNode WriteMatchKey(const push::v1::Subscriber& subscriber);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_MATCH_KEY_H_
