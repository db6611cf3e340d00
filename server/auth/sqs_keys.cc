#include "server/auth/sqs_keys.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/input_file.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/auth/secret.h"
#include "server/auth/settings_file.h"

namespace holdfast::auth {
namespace {

constexpr size_t kSqsKeyBytes = 32;
constexpr size_t kSqsKeyFileBytesMax = 4096;
constexpr size_t kSqsFingerprintDigits = 16;

std::string HexHmacOf(const std::string& key, std::string_view text) {
  std::string digest(32, '\0');
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(digest.data()), nullptr) != nullptr);
  return absl::BytesToHexString(digest);
}

// Empty: the text is not a key.
std::string DecodeSqsKey(std::string text) {
  std::erase_if(text, [](unsigned char c) { return absl::ascii_isspace(c); });
  if (text.size() == 2 * kSqsKeyBytes && std::ranges::all_of(text, absl::ascii_isxdigit)) {
    return absl::HexStringToBytes(text);
  }
  std::string bytes;
  if (!text.ends_with('=') || !absl::Base64Unescape(text, &bytes)) return "";
  return bytes.size() == kSqsKeyBytes ? bytes : "";
}

absl::StatusOr<std::string> ReadSqsKey(const std::string& path) {
  std::error_code ignored;  // ReadSettingsFile reports it
  if (std::filesystem::file_size(path, ignored) == kSqsKeyBytes) {
    ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
    ASSIGN_OR_RETURN(std::string raw, file.ReadAll(kSqsKeyBytes));
    // Text of this length is a password, or half a key.
    if (!std::ranges::all_of(raw, absl::ascii_isascii)) return raw;
  }
  ASSIGN_OR_RETURN(const std::string text, ReadSettingsFile(path, kSqsKeyFileBytesMax));
  std::string key = DecodeSqsKey(text);
  if (!key.empty()) return key;
  return absl::InvalidArgumentError(
      "it must hold 32 random bytes and nothing else. Create it with: openssl rand -hex 32");
}

}  // namespace

absl::StatusOr<SqsKeys> SqsKeys::Read(const std::string& paths) {
  SqsKeys keys;
  if (paths.empty()) return keys;
  for (const absl::string_view part : absl::StrSplit(paths, ',')) {
    const std::string path(absl::StripAsciiWhitespace(part));
    if (path.empty() || keys.keys_.size() == 2) {
      return absl::InvalidArgumentError("--sqs-key-file takes one file, or two as NEW,OLD");
    }
    if (!DecodeSqsKey(path).empty()) {
      return absl::InvalidArgumentError("--sqs-key-file takes a path, not the key");
    }
    const absl::StatusOr<std::string> key = ReadSqsKey(path);
    if (!key.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "could not use --sqs-key-file '", Printable(path), "': ", key.status().message()));
    }
    keys.keys_.push_back(
        {*key, HexHmacOf(*key, "sqs-fingerprint").substr(0, kSqsFingerprintDigits)});
  }
  return keys;
}

std::string SqsKeys::NewId() {
  constexpr size_t kRandomDigits = 18;
  const std::string random = NewSecret();
  return kIdPrefix + absl::AsciiStrToUpper(random.substr(random.size() - kRandomDigits));
}

bool SqsKeys::Has(std::string_view fingerprint) const {
  return std::ranges::any_of(keys_, [&](const Key& key) { return key.fingerprint == fingerprint; });
}

std::optional<std::string> SqsKeys::SecretOf(const std::string& id,
                                             std::string_view fingerprint) const {
  for (const Key& key : keys_) {
    if (key.fingerprint == fingerprint) return HexHmacOf(key.bytes, "sqs-secret:" + id);
  }
  return std::nullopt;
}

}  // namespace holdfast::auth
