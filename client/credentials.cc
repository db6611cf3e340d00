#include "client/credentials.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace holdfast {
namespace {

// Tokens often come from files, with a byte order mark or a line break.
absl::string_view TrimBearerToken(absl::string_view token) {
  return absl::StripAsciiWhitespace(absl::StripPrefix(token, "\xEF\xBB\xBF"));
}

// gRPC aborts the process if a header has an illegal byte.
bool FitsBearerHeader(absl::string_view token) {
  return std::all_of(token.begin(), token.end(), absl::ascii_isgraph);
}

bool LacksPemBlock(const std::string& text, const char* label) {
  return !text.empty() && !absl::StrContains(text, absl::StrCat(label, "-----"));
}

}  // namespace

bool UsesTls(const ClientCredentials& credentials) {
  return credentials.tls || !credentials.ca_pem.empty() || !credentials.cert_pem.empty() ||
         !credentials.key_pem.empty() || !credentials.server_name.empty();
}

absl::Status CheckCredentials(const ClientCredentials& credentials) {
  if (credentials.cert_pem.empty() != credentials.key_pem.empty()) {
    return absl::InvalidArgumentError("a client certificate and its key must be given together");
  }
  if (LacksPemBlock(credentials.ca_pem, "CERTIFICATE")) {
    return absl::InvalidArgumentError("the CA is not a certificate in PEM format");
  }
  if (LacksPemBlock(credentials.cert_pem, "CERTIFICATE")) {
    return absl::InvalidArgumentError("the client certificate is not a certificate in PEM format");
  }
  if (LacksPemBlock(credentials.key_pem, "PRIVATE KEY")) {
    return absl::InvalidArgumentError("the client key is not a private key in PEM format");
  }
  if (absl::StrContains(credentials.key_pem, "ENCRYPTED")) {
    return absl::InvalidArgumentError("the client key is encrypted; decrypt it with openssl pkey");
  }
  if (!FitsBearerHeader(TrimBearerToken(credentials.token))) {
    return absl::InvalidArgumentError(
        "the token contains a space, a line break or a character that is not ASCII");
  }
  return absl::OkStatus();
}

std::string AuthorizationOf(const ClientCredentials& credentials) {
  // A broken token must not turn the client into an anonymous one.
  constexpr char kUnusable[] = "Bearer unusable";
  std::string text;
  try {
    text = credentials.token_source ? credentials.token_source() : credentials.token;
  } catch (...) {
    return kUnusable;
  }
  const absl::string_view token = TrimBearerToken(text);
  if (!FitsBearerHeader(token)) return kUnusable;
  return token.empty() ? "" : absl::StrCat("Bearer ", token);
}

}  // namespace holdfast
