#include "cli/credential_flags.h"

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "base/text_lines.h"
#include "cli/default_roots.h"

namespace holdfast {
namespace {

constexpr size_t kCredentialFileBytesMax = 4 << 20;

absl::Status ReadCredential(const char* flag, const std::string& path, std::string* out) {
  if (path.empty()) return absl::OkStatus();
  absl::StatusOr<InputFile> file = InputFile::Open(path);
  absl::StatusOr<std::string> text =
      file.ok() ? ReadCredentialText(*std::move(file)) : file.status();
  if (text.ok()) {
    *out = *std::move(text);
    return absl::OkStatus();
  }
  const bool is_secret =
      path.starts_with("hf_") || path.starts_with("eyJ") || path.starts_with("-----");
  return absl::InvalidArgumentError(
      is_secret ? absl::StrCat(flag, " takes the name of a readable file, not its contents")
                : absl::StrCat(flag, ": ", text.status().message()));
}

// A file whose JWT is replaced before it expires, as that of a Kubernetes service account is.
//
// Thread-safety: thread-safe.
class RenewedJwtFile {
 public:
  RenewedJwtFile(std::string path, const ClientCredentials& first)
      : path_(std::move(path)), jwt_(first.token) {}

  // While the file is missing or empty, the previous JWT stays.
  std::string Current() {
    absl::MutexLock lock(&mutex_);
    std::error_code error;
    const auto written = std::filesystem::last_write_time(path_, error);
    if (error || written == written_) return jwt_;
    ClientCredentials next;
    if (ReadCredential("--token-file", path_, &next.token).ok() && CheckCredentials(next).ok()) {
      jwt_ = std::move(next.token);
      written_ = written;
    }
    return jwt_;
  }

 private:
  const std::string path_;
  absl::Mutex mutex_;
  std::string jwt_ ABSL_GUARDED_BY(mutex_);
  std::filesystem::file_time_type written_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<std::string> ReadCredentialText(InputFile file) {
  size_t bytes = 0;
  TextLines lines([&file](char* to, size_t size) { return file.Read(to, size); },
                  TextLines::Form::kText, kCredentialFileBytesMax);
  std::string text;
  for (std::string line; bytes <= kCredentialFileBytesMax;) {
    ASSIGN_OR_RETURN(const bool more, lines.Next(&line));
    if (!more && text.empty()) return absl::InvalidArgumentError(file.name() + " is empty");
    if (!more) return text;
    bytes += line.size() + 1;
    absl::StripAsciiWhitespace(&line);
    if (!line.empty()) absl::StrAppend(&text, line, "\n");
  }
  return absl::InvalidArgumentError(file.name() + " is larger than 4 MiB");
}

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
  if (cert_file_.empty() != key_file_.empty()) {
    return absl::InvalidArgumentError("--cert and --key work only together");
  }
  ClientCredentials credentials = {.tls = tls_, .server_name = server_name_};
  if (const char* const token = std::getenv("HOLDFAST_TOKEN")) credentials.token = token;
  RETURN_IF_ERROR(ReadCredential("--ca", ca_file_, &credentials.ca_pem));
  RETURN_IF_ERROR(ReadCredential("--cert", cert_file_, &credentials.cert_pem));
  RETURN_IF_ERROR(ReadCredential("--key", key_file_, &credentials.key_pem));
  RETURN_IF_ERROR(ReadCredential("--token-file", token_file_, &credentials.token));
  RETURN_IF_ERROR(CheckCredentials(credentials));
  if (UsesTls(credentials) && credentials.ca_pem.empty()) InstallDefaultRoots();
  // Only for JWTs, because a client with a token source shares no calls. A pipe can be read once.
  std::error_code ignored;
  if (credentials.token.starts_with("eyJ") &&
      std::filesystem::is_regular_file(token_file_, ignored)) {
    const auto file = std::make_shared<RenewedJwtFile>(token_file_, credentials);
    credentials.token_source = [file] { return file->Current(); };
  }
  return credentials;
}

}  // namespace holdfast
