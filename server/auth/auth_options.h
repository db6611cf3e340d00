// The settings of authentication (docs/security.md).

#ifndef HOLDFAST_SERVER_AUTH_AUTH_OPTIONS_H_
#define HOLDFAST_SERVER_AUTH_AUTH_OPTIONS_H_

#include <cstdint>
#include <string>

namespace holdfast::auth {

enum class Mode : uint8_t {
  kOptional,  // a client without credentials may do everything except manage tokens
  kRequired,
};

struct AuthOptions {
  Mode mode = Mode::kOptional;
  std::string jwt_keys = {};    // a JWKS file; "": JWTs are refused
  std::string jwt_issuer = {};  // required with jwt_keys
  std::string jwt_audience = "holdfast";
  std::string jwt_claim = "holdfast";   // the claim that lists permissions
  std::string audit_log = {};           // a file; "": the node's log
  std::string beanstalk_identity = {};  // the token that the beanstalkd listener stands for
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_AUTH_OPTIONS_H_
