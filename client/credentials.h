// How a client verifies the server and identifies itself: TLS and a token.
//
//   Client client({.endpoint = "node-1:7400", .credentials = {.ca_pem = ca, .token = token}});
//
// Thread-safety: a value, and functions without state.

#ifndef HOLDFAST_CLIENT_CREDENTIALS_H_
#define HOLDFAST_CLIENT_CREDENTIALS_H_

#include <functional>
#include <string>

#include "absl/status/status.h"

namespace holdfast {

struct ClientCredentials {
  // Turns on TLS. Setting any of the next four fields turns it on, too.
  bool tls = false;
  // The certificates to trust, as PEM text. Empty: the system's.
  std::string ca_pem = {};
  // The client's certificate chain and private key, as PEM text. Set both or neither.
  std::string cert_pem = {};
  std::string key_pem = {};
  // The name that the server's certificate must have. Empty: the endpoint's host.
  std::string server_name = {};

  // Sent as "authorization: Bearer", without surrounding whitespace. Empty: none.
  std::string token = {};
  // Replaces `token`, for tokens that expire. Called from any thread at the start of each call or
  // stream, so it must not block. If it throws, the call fails with UNAUTHENTICATED.
  std::function<std::string()> token_source = nullptr;
};

bool UsesTls(const ClientCredentials& credentials);

// INVALID_ARGUMENT: the message names the part that cannot work. It never contains a secret.
absl::Status CheckCredentials(const ClientCredentials& credentials);

// The value of the authorization header. Empty if there is no token.
std::string AuthorizationOf(const ClientCredentials& credentials);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_CREDENTIALS_H_
