#include "cli/flags/credential_flags.h"

#include <string>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "cli/flags/default_roots.h"

namespace holdfast {

void CredentialFlags::AddTo(CLI::App* app) {
  const auto add_file = [app](const char* flag, std::string* path, const char* variable,
                              const char* help) {
    app->add_option(flag, *path, help)->type_name("FILE")->envname(variable);
  };
  app->add_flag("--tls", tls_, "Use TLS. --ca, --cert and --server-name imply it")
      ->envname("HOLDFAST_USE_TLS");
  add_file("--ca", &ca_file_, "HOLDFAST_CA", "Certificates to trust; default: the system's");
  add_file("--cert", &cert_file_, "HOLDFAST_CERT", "The client's certificate");
  add_file("--key", &key_file_, "HOLDFAST_KEY", "The private key of --cert");
  app->add_option("--server-name", server_name_,
                  "The name in the server's certificate; default: the endpoint's host")
      ->envname("HOLDFAST_SERVER_NAME");
  add_file("--token-file", &token_file_, "HOLDFAST_TOKEN_FILE",
           "A file with an access token; default: the token in HOLDFAST_TOKEN");
}

absl::StatusOr<ClientCredentials> CredentialFlags::Load() const {
  const CredentialFiles files = {.ca = {"--ca", ca_file_},
                                 .cert = {"--cert", cert_file_},
                                 .key = {"--key", key_file_},
                                 .token = {"--token-file", token_file_}};
  const ClientCredentials flags = {.tls = tls_, .server_name = server_name_};
  ASSIGN_OR_RETURN(ClientCredentials credentials, LoadCredentials(files, flags));
  if (UsesTls(credentials) && credentials.ca_pem.empty()) InstallDefaultRoots();
  return credentials;
}

}  // namespace holdfast
