// Credentials from files, as the command line's flags and variables name them.
//
// Thread-safety: a value, and functions without state.

#ifndef HOLDFAST_CLIENT_CREDENTIAL_FILES_H_
#define HOLDFAST_CLIENT_CREDENTIAL_FILES_H_

#include <string>

#include "absl/status/statusor.h"
#include "base/input_file.h"
#include "client/credentials.h"

namespace holdfast {

struct CredentialFile {
  const char* setting = "";  // the flag or variable, for errors
  std::string path = {};     // empty: none
};

struct CredentialFiles {
  CredentialFile ca;
  CredentialFile cert;
  CredentialFile key;
  CredentialFile token;
};

// Drops what editors add: a byte-order mark, CRLF, blank lines and indentation. Each line of the
// result ends with LF. Errors: those of the file; INVALID_ARGUMENT if it is empty or above 4 MiB.
absl::StatusOr<std::string> ReadCredentialText(InputFile file);

// Adds the files to `credentials`. Without a token file, the token is that in HOLDFAST_TOKEN. A
// file with a JWT is read again whenever it has changed.
// INVALID_ARGUMENT: the message names the cause, but never a secret.
absl::StatusOr<ClientCredentials> LoadCredentials(const CredentialFiles& files,
                                                  ClientCredentials credentials);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_CREDENTIAL_FILES_H_
