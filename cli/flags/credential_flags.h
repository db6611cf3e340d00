// The command line's flags for TLS and tokens. A token comes from a file or from HOLDFAST_TOKEN,
// never from an argument, which other users could read with ps.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_FLAGS_CREDENTIAL_FLAGS_H_
#define HOLDFAST_CLI_FLAGS_CREDENTIAL_FLAGS_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "client/credential_files.h"
#include "client/credentials.h"

namespace holdfast {

class CredentialFlags {
 public:
  // This object must outlive the parsing.
  void AddTo(CLI::App* app);
  // Reads the files. Errors name the flag and the file, but never a secret.
  absl::StatusOr<ClientCredentials> Load() const;
  // Makes Load skip the token file, for a command that identifies itself in another way.
  void IgnoreTokenFile() { token_file_.clear(); }

 private:
  bool tls_ = false;
  std::string ca_file_;
  std::string cert_file_;
  std::string key_file_;
  std::string server_name_;
  std::string token_file_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_CREDENTIAL_FLAGS_H_
