// An anonymous client of the SQS ports of a cluster, in the JSON protocol. It never repeats a call.
// After a failure, its next call goes to the next node.
//
// Bounds: a second to connect, and BeanstalkConnection::kPatience for each call.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_SQS_CLIENT_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_SQS_CLIENT_H_

#include <cstddef>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "tests/cluster/beanstalk_connection.h"

namespace holdfast::testing {

class SqsClient {
 public:
  // `first` picks the node to begin with, and may be any number.
  SqsClient(std::vector<std::string> addresses, size_t first)
      : addresses_(std::move(addresses)), node_(first % addresses_.size()) {}

  // Like an SDK, give each try of a call the same `invocation_id`. Empty: a new one.
  // FAILED_PRECONDITION: the node refused the call. Other errors: the outcome is unknown.
  absl::Status Call(const std::string& action, const nlohmann::json& request,
                    const std::string& invocation_id = "");
  // A member of the last answer, or null. REQUIRES: the call succeeded.
  nlohmann::json Answered(const char* member) { return answer_[member]; }
  void UseNextNode();

 private:
  absl::Status Exchange(const std::string& request);

  const std::vector<std::string> addresses_;
  size_t node_;
  std::unique_ptr<BeanstalkConnection> connection_;  // HTTP has the same lines and counted bodies
  nlohmann::json answer_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_SQS_CLIENT_H_
