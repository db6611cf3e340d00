// The settings of authentication (docs/security.md).

#ifndef HOLDFAST_SERVER_AUTH_AUTH_OPTIONS_H_
#define HOLDFAST_SERVER_AUTH_AUTH_OPTIONS_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "server/auth/sqs_keys.h"

namespace holdfast::auth {

class JwtRules;

enum class Mode : uint8_t {
  kOptional,  // a client without credentials may do everything except manage tokens
  kRequired,
};

struct AuthOptions {
  Mode mode = Mode::kOptional;
  bool is_mode_explicit = false;
  std::string jwt_keys = {};    // the file or URL of a JWKS; "": discovery finds it
  std::string jwt_issuer = {};  // "": JWTs are refused
  std::string jwt_audience = "holdfast";
  std::string jwt_audience_claim = {};  // replaces a missing aud; "": aud is required
  std::string jwt_claim = "holdfast";   // the claim that lists permissions
  std::string audit_log = {};           // a file; "": the node's log
  std::string beanstalk_identity = {};  // the token that the beanstalkd listener stands for
  std::string tokens_dir = {};          // "": there are no token files
  std::shared_ptr<const JwtRules> jwt_rules = nullptr;
  absl::Duration jwt_keys_refresh = absl::Minutes(5);
  SqsKeys sqs_keys = {};

  bool discovers_jwt_keys() const { return jwt_keys.empty() && !jwt_issuer.empty(); }
  bool fetches_jwt_keys() const {
    return discovers_jwt_keys() || jwt_keys.find("://") != std::string::npos;
  }
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_AUTH_OPTIONS_H_
