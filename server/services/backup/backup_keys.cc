#include "server/services/backup/backup_keys.h"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/rand.h>

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "base/text_lines.h"
#include "server/services/backup/backup_format.h"

namespace holdfast {
namespace {

constexpr std::string_view kBackupKeyPrefix = "hfbk1:";
constexpr std::string_view kBackupKeyIdMessage = "holdfast backup key id";
constexpr std::string_view kBackupKeyLabel = "holdfast backup format 2";
constexpr size_t kBackupKeyDigits = 44;  // of base64
constexpr size_t kBackupKeyFileBytesMax = 64 << 10;

void WipeKeyText(std::string* text) { OPENSSL_cleanse(text->data(), text->size()); }

OSSL_PARAM HkdfParameter(const char* name, const void* bytes, size_t size) {
  return OSSL_PARAM_construct_octet_string(name, const_cast<void*>(bytes), size);
}

absl::Status AddBackupKeyOfLine(absl::string_view line, uint64_t number,
                                std::vector<BackupKey>* keys) {
  line = absl::StripAsciiWhitespace(line.substr(0, line.find('#')));
  const std::string_view text(line.data(), line.size());
  if (text.empty()) return absl::OkStatus();
  if (const std::optional<BackupKey> key = BackupKey::FromText(text); key.has_value()) {
    keys->push_back(*key);
    return absl::OkStatus();
  }
  const char* why =
      "is not a key. A key begins with hfbk1:, and holdfast backup key makes one. A comment "
      "begins with #";
  if (text.starts_with(kBackupKeyPrefix)) {
    why = "has an incomplete or changed key. A key has 50 characters, and a line of its own";
  } else if (absl::StrContains(line, '\0')) {
    why = "is not text: save the file as UTF-8";
  }
  return absl::InvalidArgumentError(absl::StrCat("line ", number, " ", why));
}

}  // namespace

BackupKey::~BackupKey() { OPENSSL_cleanse(bytes_.data(), bytes_.size()); }

BackupKey BackupKey::Draw() {
  BackupKey key;
  CHECK_EQ(RAND_priv_bytes(key.bytes_.data(), kBytes), 1);
  return key;
}

std::optional<BackupKey> BackupKey::FromText(std::string_view text) {
  if (text.size() != kBackupKeyPrefix.size() + kBackupKeyDigits) return std::nullopt;
  const auto* const digits =
      reinterpret_cast<const unsigned char*>(text.data() + kBackupKeyPrefix.size());
  std::array<unsigned char, kBytes + 1> decoded = {};  // the padding gives a byte too
  const bool is_base64 = EVP_DecodeBlock(decoded.data(), digits, kBackupKeyDigits) > 0;
  BackupKey key;
  std::copy_n(decoded.begin(), kBytes, key.bytes_.begin());
  OPENSSL_cleanse(decoded.data(), decoded.size());
  // OpenSSL's decoder is lenient, so only the way back shows that the text is exact.
  std::string exact = key.Text();
  const bool is_exact = is_base64 && exact == text;
  WipeKeyText(&exact);
  if (!is_exact) return std::nullopt;
  return key;
}

std::string BackupKey::Text() const {
  std::string text(kBackupKeyPrefix);
  text.resize(kBackupKeyPrefix.size() + kBackupKeyDigits + 1);  // OpenSSL adds a zero byte
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data() + kBackupKeyPrefix.size()), data(),
                  kBytes);
  text.pop_back();
  return text;
}

std::string BackupKey::Id() const {
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac = {};
  CHECK(HMAC(EVP_sha256(), data(), kBytes,
             reinterpret_cast<const unsigned char*>(kBackupKeyIdMessage.data()),
             kBackupKeyIdMessage.size(), mac.data(), nullptr) != nullptr);
  return {mac.begin(), mac.begin() + kBackupKeyIdBytes};
}

BackupKey BackupKey::Derive(std::string_view salt) const {
  const std::unique_ptr<EVP_KDF, decltype(&EVP_KDF_free)> hkdf(
      EVP_KDF_fetch(nullptr, OSSL_KDF_NAME_HKDF, nullptr), EVP_KDF_free);
  const std::unique_ptr<EVP_KDF_CTX, decltype(&EVP_KDF_CTX_free)> context(
      EVP_KDF_CTX_new(hkdf.get()), EVP_KDF_CTX_free);
  CHECK(context != nullptr);
  std::string digest = OSSL_DIGEST_NAME_SHA2_256;
  const std::array parameters = {
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
      HkdfParameter(OSSL_KDF_PARAM_KEY, data(), kBytes),
      HkdfParameter(OSSL_KDF_PARAM_SALT, salt.data(), salt.size()),
      HkdfParameter(OSSL_KDF_PARAM_INFO, kBackupKeyLabel.data(), kBackupKeyLabel.size()),
      OSSL_PARAM_construct_end()};
  BackupKey derived;
  CHECK_EQ(EVP_KDF_derive(context.get(), derived.bytes_.data(), kBytes, parameters.data()), 1);
  return derived;
}

std::string BackupKeyIdText(std::string_view id) { return absl::BytesToHexString(std::string(id)); }

absl::StatusOr<std::vector<BackupKey>> ParseBackupKeys(std::string_view text) {
  const auto source = [&text](char* to, size_t size) {
    const size_t count = text.copy(to, size);
    text.remove_prefix(count);
    return count;
  };
  TextLines lines(source, TextLines::Form::kTextWithCrs, kBackupKeyFileBytesMax);
  std::vector<BackupKey> keys;
  for (;;) {
    std::string line;
    const absl::Cleanup wipe = [&line] { WipeKeyText(&line); };
    ASSIGN_OR_RETURN(const bool has_line, lines.Next(&line));
    if (!has_line) break;
    // FORMAT.md lets a CR alone end a line too.
    for (const absl::string_view part : absl::StrSplit(line, '\r')) {
      RETURN_IF_ERROR(AddBackupKeyOfLine(part, lines.number(), &keys));
    }
  }
  if (!keys.empty()) return keys;
  return absl::InvalidArgumentError(
      "it has no key. If a command supplies the file, check that command. Otherwise, make a key "
      "with holdfast backup key");
}

absl::StatusOr<std::vector<BackupKey>> ReadBackupKeys(const std::string& path) {
  if (path.empty()) {
    // An unset shell variable or a guessed name must not turn encryption off.
    if (std::getenv("HOLDFAST_BACKUP_KEY_FILE") != nullptr) {
      return absl::InvalidArgumentError(
          "HOLDFAST_BACKUP_KEY_FILE is empty: set it to the key's file, or unset it");
    }
    if (std::getenv("HOLDFAST_BACKUP_KEY") == nullptr) return std::vector<BackupKey>();
    return absl::InvalidArgumentError(
        "HOLDFAST_BACKUP_KEY is not a setting: put the key into a file, and name that in "
        "HOLDFAST_BACKUP_KEY_FILE");
  }
  // Every other error would print this path.
  if (path.find(kBackupKeyPrefix) != std::string::npos ||
      BackupKey::FromText(std::string(kBackupKeyPrefix) + path).has_value()) {
    return absl::InvalidArgumentError(
        "--backup-key-file and HOLDFAST_BACKUP_KEY_FILE take the name of a file, not the key");
  }
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  ASSIGN_OR_RETURN(std::string text, file.ReadAll(kBackupKeyFileBytesMax));
  absl::StatusOr<std::vector<BackupKey>> keys = ParseBackupKeys(text);
  WipeKeyText(&text);
  if (keys.ok()) return keys;
  return absl::InvalidArgumentError(
      absl::StrCat("cannot use the key file ", file.name(), ": ", keys.status().message()));
}

}  // namespace holdfast
