#include "server/auth/token_files.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <set>
#include <system_error>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/logging.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/auth/secret.h"
#include "server/auth/settings_file.h"

namespace holdfast::auth {
namespace {

constexpr size_t kTokenFileBytesMax = 4 << 10;
// Files that keep changing must not put off a revocation.
constexpr int kUnsettledTokenPollsMax = 4;

bool HasOnlyAlnumAnd(const std::string& text, std::string_view signs) {
  return std::all_of(text.begin(), text.end(), [signs](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           signs.find(c) != std::string_view::npos;
  });
}

// After an error, `names` has those that were found so far.
absl::Status ListTokenFiles(const std::string& directory, std::set<std::string>* names) {
  absl::Status status;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().stem().string();
    if (entry->path().extension().string() != ".token" || name.starts_with('.')) continue;
    names->insert(name);
    if (names->size() <= TokenFiles::kTokensMax) continue;
    names->erase(--names->end());
    status = absl::InvalidArgumentError(
        absl::StrCat("it has more than ", TokenFiles::kTokensMax, " tokens"));
  }
  return error ? absl::InvalidArgumentError(error.message()) : status;
}

absl::StatusOr<std::string> ReadDeclaredSecret(const std::string& path) {
  ASSIGN_OR_RETURN(std::string secret, ReadSettingsFile(path, kTokenFileBytesMax));
  absl::StripAsciiWhitespace(&secret);
  // A copy of a stored token would keep working after `holdfast token revoke`.
  if (secret.size() < 32 || secret.size() > 200 || !HasOnlyAlnumAnd(secret, "_-+/=") ||
      secret.starts_with(kSecretPrefix)) {
    return absl::InvalidArgumentError(
        "it must hold one secret of 32 to 200 letters, digits and _-+/= that does not begin with "
        "hf_. Create one with: openssl rand -hex 32");
  }
  return secret;
}

absl::StatusOr<Permissions> ReadDeclaredPermissions(const std::filesystem::path& path) {
  const std::string name = path.stem().string();
  std::error_code ignored;  // reading the file reports it
  // A dangling link must not fall back to the default, which may grant more.
  if (std::filesystem::symlink_status(path, ignored).type() ==
      std::filesystem::file_type::not_found) {
    if (name == "admin" || name == "monitor" || name == "backup") return Permissions::Parse({name});
    return absl::InvalidArgumentError("it is missing. List the token's permissions there");
  }
  ASSIGN_OR_RETURN(const std::string text, ReadSettingsFile(path.string(), kTokenFileBytesMax));
  absl::StatusOr<Permissions> permissions = Permissions::Parse({text});
  if (permissions.ok() && !permissions->entries().empty()) return permissions;
  // The parser's message would quote a secret that was saved in the wrong file.
  return absl::InvalidArgumentError(
      "it must hold 1 to 32 permissions and nothing else, such as: work:mail.*, monitor");
}

}  // namespace

absl::Status TokenFiles::ReadToken(const std::string& name, Contents* contents) const {
  const auto wrong = [&name](const char* extension, absl::string_view why) {
    return absl::InvalidArgumentError(absl::StrCat(Printable(name), extension, ": ", why));
  };
  if (name.size() > 64 || !HasOnlyAlnumAnd(name, "-_.@"))
    return wrong(".token", "a token's name has 1 to 64 letters, digits and -_.@");
  const std::string stem = directory_ + "/" + name;
  const absl::StatusOr<std::string> secret = ReadDeclaredSecret(stem + ".token");
  if (!secret.ok()) return wrong(".token", secret.status().message());
  const absl::StatusOr<Permissions> permissions = ReadDeclaredPermissions(stem + ".allow");
  if (!permissions.ok()) return wrong(".allow", permissions.status().message());
  const auto [known, is_new] =
      contents->by_digest.try_emplace(DigestOf(*secret), Declared{name, *permissions});
  if (is_new) return absl::OkStatus();
  // Neither holder may get the other's permissions.
  known->second.permissions = *Permissions::Parse({});
  return wrong(".token", "it has the same secret as " + known->second.name + ".token");
}

TokenFiles::Contents TokenFiles::Read() const {
  Contents contents;
  if (directory_.empty()) return contents;
  std::set<std::string> names;
  absl::Status status = ListTokenFiles(directory_, &names);
  if (names.empty()) status.Update(absl::InvalidArgumentError("it has no file NAME.token"));
  for (const std::string& name : names) status.Update(ReadToken(name, &contents));
  std::erase_if(contents.by_digest,
                [](const auto& item) { return item.second.permissions.entries().empty(); });
  if (!status.ok()) {
    contents.problem = absl::InvalidArgumentError(
        absl::StrCat("could not use --tokens-dir ", Printable(directory_), ": ", status.message()));
  }
  return contents;
}

void TokenFiles::Install(const Contents& contents) {
  absl::MutexLock lock(&mutex_);
  for (const auto& [digest, old] : installed_.by_digest) {
    const auto kept = contents.by_digest.find(digest);
    if (kept != contents.by_digest.end() && kept->second == old) continue;
    callers_.at(digest)->Revoke();
    callers_.erase(digest);
  }
  for (const auto& [digest, token] : contents.by_digest) {
    if (callers_.contains(digest)) continue;
    callers_[digest] = std::make_shared<Caller>(
        Caller::Profile{.name = kNamePrefix + token.name, .permissions = token.permissions});
  }
  problem_ = contents.problem;
  installed_ = contents;
}

absl::Status TokenFiles::Load() {
  polled_ = Read();
  Install(polled_);
  return polled_.problem;
}

void TokenFiles::Poll() {
  const Contents before = std::exchange(polled_, Read());
  if (polled_ != before && ++unsettled_polls_ < kUnsettledTokenPollsMax) return;
  unsettled_polls_ = 0;
  if (polled_ == installed_) return;
  Install(polled_);
  LogEvent(Severity::kInfo, "token_files_loaded", "loaded --tokens-dir",
           {{"count", uint64_t{polled_.by_digest.size()}}});
  if (!polled_.problem.ok())
    LogEvent(Severity::kWarning, "token_files_failed", std::string(polled_.problem.message()));
}

absl::Status TokenFiles::problem() const {
  absl::MutexLock lock(&mutex_);
  return problem_;
}

std::shared_ptr<Caller> TokenFiles::Find(std::string_view secret) const {
  const std::string digest = DigestOf(secret);
  absl::MutexLock lock(&mutex_);
  const auto found = callers_.find(digest);
  return found == callers_.end() ? nullptr : found->second;
}

std::map<std::string, uint64_t> TokenFiles::Fingerprints(std::string_view salt) const {
  std::map<std::string, uint64_t> fingerprints;
  absl::MutexLock lock(&mutex_);
  for (const auto& [digest, caller] : callers_) {
    std::vector<std::string> entries = caller->permissions().entries();
    std::ranges::sort(entries);
    const std::string hash = DigestOf(std::string(salt) + digest + absl::StrJoin(entries, ","));
    uint64_t& number = fingerprints[caller->name()];
    for (size_t i = 0; i < sizeof(number); ++i)
      number = number << 8 | static_cast<uint8_t>(hash[i]);
  }
  return fingerprints;
}

}  // namespace holdfast::auth
