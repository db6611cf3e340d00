#include "client/credential_files.h"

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
#include "base/status_macros.h"
#include "base/text_lines.h"

namespace holdfast {
namespace {

constexpr size_t kCredentialFileBytesMax = 4 << 20;

absl::Status ReadCredential(const CredentialFile& source, std::string* out) {
  const std::string& path = source.path;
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
      is_secret
          ? absl::StrCat(source.setting, " takes the name of a readable file, not its contents")
          : absl::StrCat(source.setting, ": ", text.status().message()));
}

// A file whose JWT is replaced before it expires, as that of a Kubernetes service account is.
//
// Thread-safety: thread-safe.
class RenewedJwtFile {
 public:
  RenewedJwtFile(CredentialFile file, const ClientCredentials& first)
      : file_(std::move(file)), jwt_(first.token) {}

  // While the file is missing or empty, the previous JWT stays.
  std::string Current() {
    absl::MutexLock lock(&mutex_);
    std::error_code error;
    const auto written = std::filesystem::last_write_time(file_.path, error);
    if (error || written == written_) return jwt_;
    ClientCredentials next;
    if (ReadCredential(file_, &next.token).ok() && CheckCredentials(next).ok()) {
      jwt_ = std::move(next.token);
      written_ = written;
    }
    return jwt_;
  }

 private:
  const CredentialFile file_;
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

absl::StatusOr<ClientCredentials> LoadCredentials(const CredentialFiles& files,
                                                  ClientCredentials credentials) {
  if (files.cert.path.empty() != files.key.path.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(files.cert.setting, " and ", files.key.setting, " work only together"));
  }
  if (const char* const token = std::getenv("HOLDFAST_TOKEN")) {
    credentials.token = std::string(absl::StripAsciiWhitespace(token));
  }
  RETURN_IF_ERROR(ReadCredential(files.ca, &credentials.ca_pem));
  RETURN_IF_ERROR(ReadCredential(files.cert, &credentials.cert_pem));
  RETURN_IF_ERROR(ReadCredential(files.key, &credentials.key_pem));
  RETURN_IF_ERROR(ReadCredential(files.token, &credentials.token));
  RETURN_IF_ERROR(CheckCredentials(credentials));
  // Only for JWTs, because a client with a token source shares no calls. A pipe can be read once.
  std::error_code ignored;
  if (credentials.token.starts_with("eyJ") &&
      std::filesystem::is_regular_file(files.token.path, ignored)) {
    const auto file = std::make_shared<RenewedJwtFile>(files.token, credentials);
    credentials.token_source = [file] { return file->Current(); };
  }
  return credentials;
}

}  // namespace holdfast
