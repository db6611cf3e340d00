// A client's options from the command line's environment variables.

#include <cstdlib>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "client/client.h"
#include "client/credential_files.h"
#include "client/endpoint_list.h"

namespace holdfast {
namespace {

std::string TrimmedVariable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : std::string(absl::StripAsciiWhitespace(value));
}

absl::StatusOr<bool> ReadTlsVariable() {
  const std::string value = absl::AsciiStrToLower(TrimmedVariable("HOLDFAST_USE_TLS"));
  if (value == "on" || value == "enable") return true;
  if (value == "off" || value == "disable" || value.empty()) return false;
  if (bool tls = false; absl::SimpleAtob(value, &tls)) return tls;
  return absl::InvalidArgumentError("HOLDFAST_USE_TLS must be true or false");
}

}  // namespace

absl::StatusOr<Client::Options> Client::Options::FromEnvironment() {
  Options options;
  if (const std::string endpoint = TrimmedVariable("HOLDFAST_ENDPOINT"); !endpoint.empty()) {
    if (const absl::Status parsed = ParseEndpoints(endpoint).status(); !parsed.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("HOLDFAST_ENDPOINT: ", parsed.message()));
    }
    options.endpoint = endpoint;
  }
  ASSIGN_OR_RETURN(options.credentials.tls, ReadTlsVariable());
  options.credentials.server_name = TrimmedVariable("HOLDFAST_SERVER_NAME");
  const auto file = [](const char* name) { return CredentialFile{name, TrimmedVariable(name)}; };
  const CredentialFiles files = {.ca = file("HOLDFAST_CA"),
                                 .cert = file("HOLDFAST_CERT"),
                                 .key = file("HOLDFAST_KEY"),
                                 .token = file("HOLDFAST_TOKEN_FILE")};
  ASSIGN_OR_RETURN(options.credentials, LoadCredentials(files, options.credentials));
  const ClientWarnings warnings({.mode = options.warnings});
  RETURN_IF_ERROR(warnings.status());
  return options;
}

}  // namespace holdfast
