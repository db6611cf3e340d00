// The JSON texts of the queue attributes RedrivePolicy and RedriveAllowPolicy.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_REDRIVE_POLICY_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_REDRIVE_POLICY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/frontend/sqs/wire/errors.h"

namespace holdfast::sqs {

struct RedrivePolicy {
  std::string target_arn = {};
  uint32_t receives_max = 10;

  std::string Json() const;
};

struct RedriveAllowPolicy {
  std::string permission = {};  // allowAll, denyAll or byQueue
  std::vector<std::string> source_arns = {};

  bool Allows(std::string_view source_queue) const;
  std::string Json() const;
};

// Both fill a new policy. Without an error, its ARNs are valid.
std::optional<Error> ParseRedrivePolicy(std::string_view json, RedrivePolicy* policy);
std::optional<Error> ParseRedriveAllowPolicy(std::string_view json, RedriveAllowPolicy* policy);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_REDRIVE_POLICY_H_
