#include "server/auth/jwt_callers.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/text_lines.h"
#include "server/auth/calendar.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

absl::StatusOr<std::string> ReadJwksFile(const std::string& path) {
  constexpr size_t kFileBytesMax = 1 << 20;
  std::error_code ignored;  // opening the file reports it
  if (std::filesystem::is_other(path, ignored))
    return absl::InvalidArgumentError("it is not a regular file");
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  TextLines lines([&file](char* to, size_t size) { return file.Read(to, size); },
                  TextLines::Form::kText, kFileBytesMax);
  std::string text;
  for (std::string line; text.size() <= kFileBytesMax; text += line + "\n") {
    ASSIGN_OR_RETURN(const bool has_line, lines.Next(&line));
    if (!has_line) return text;
  }
  return absl::InvalidArgumentError("it is larger than 1 MiB");
}

}  // namespace

absl::Status JwtCallers::ReadKeys() {
  ASSIGN_OR_RETURN(std::string text, ReadJwksFile(options_.jwt_keys));
  if (!text.empty() && text == keys_text_) return absl::OkStatus();
  ASSIGN_OR_RETURN(JwtVerifier verifier, JwtVerifier::Create(options_, text));
  keys_text_ = std::move(text);
  absl::MutexLock lock(&mutex_);
  verifier_ = std::make_shared<JwtVerifier>(std::move(verifier));
  return absl::OkStatus();
}

absl::Status JwtCallers::Reload() {
  if (!is_enabled()) return absl::OkStatus();
  const absl::Status read = ReadKeys();
  absl::MutexLock lock(&mutex_);
  std::erase_if(by_digest_, [verifier = verifier_, now = CalendarNow()](const auto& item) {
    Caller& caller = *item.second.caller;
    if (!verifier->HasKey(item.second.key_digest)) caller.Revoke();
    return caller.is_revoked() || caller.expires() <= now;
  });
  std::erase_if(by_subject_, [](const auto& item) { return item.second.expired(); });
  if (read.ok()) return read;
  return absl::InvalidArgumentError(absl::StrCat(
      "could not use --jwt-keys ", Printable(options_.jwt_keys), ": ", read.message()));
}

absl::StatusOr<std::shared_ptr<Caller>> JwtCallers::Find(std::string_view jwt) {
  const std::string digest = DigestOf(jwt);
  std::shared_ptr<const JwtVerifier> verifier;
  {
    absl::MutexLock lock(&mutex_);
    if (const auto known = by_digest_.find(digest); known != by_digest_.end())
      return known->second.caller;
    verifier = verifier_;
  }
  if (verifier == nullptr) {
    return absl::UnauthenticatedError(
        "The token does not begin with hf_, and this node has no --jwt-keys.");
  }
  ASSIGN_OR_RETURN(JwtClaims claims, verifier->Verify(jwt, CalendarNow()));
  absl::MutexLock lock(&mutex_);
  if (by_digest_.size() >= kJwtsMax) {
    std::erase_if(by_digest_, [](const auto& item) { return item.second.caller.use_count() == 1; });
    if (by_digest_.size() >= kJwtsMax)
      return absl::ResourceExhaustedError("too many JWTs are in use");
  }
  std::shared_ptr<Usage> usage = by_subject_[claims.subject].lock();
  if (usage == nullptr) by_subject_[claims.subject] = usage = std::make_shared<Usage>();
  const auto caller =
      std::make_shared<Caller>(Caller::Profile{.name = "jwt:" + Printable(claims.subject),
                                               .permissions = std::move(claims.permissions),
                                               .limits = claims.limits,
                                               .expires = claims.expires,
                                               .usage = usage});
  // Another thread may have verified the same JWT meanwhile.
  return by_digest_.try_emplace(digest, Entry{caller, claims.key_digest}).first->second.caller;
}

std::vector<std::shared_ptr<Caller>> JwtCallers::WithStorageLimits() const {
  std::unordered_map<std::string, std::shared_ptr<Caller>> newest;
  absl::MutexLock lock(&mutex_);
  for (const auto& [digest, entry] : by_digest_) {
    if (!entry.caller->limits().limits_storage()) continue;
    std::shared_ptr<Caller>& kept = newest[entry.caller->name()];
    if (kept == nullptr || kept->expires() < entry.caller->expires()) kept = entry.caller;
  }
  std::vector<std::shared_ptr<Caller>> callers;
  callers.reserve(newest.size());
  for (const auto& [name, caller] : newest) callers.push_back(caller);
  return callers;
}

}  // namespace holdfast::auth
