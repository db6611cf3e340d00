#include "server/services/backup/backup_seal.h"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>
#include <cstddef>
#include <cstring>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/coding.h"
#include "server/services/backup/frame_compression.h"

namespace holdfast {
namespace {

constexpr size_t kSealCounterBytes = 8;
constexpr size_t kSealNonceBytes = 12;
constexpr size_t kSealTagBytes = 16;

// The numbers are OpenSSL's.
enum class SealDirection : uint8_t { kDecrypt = 0, kEncrypt = 1 };

unsigned char* SealBytesOf(std::string* text) {
  return reinterpret_cast<unsigned char*>(text->data());
}

// Runs AES-256-GCM in place over `frame`: counter, text, tag. Encrypting sets the tag. Decrypting
// returns false if the tag is wrong.
bool RunSealCipher(SealDirection direction, const BackupKey& key, std::string associated,
                   std::string* frame) {
  std::array<unsigned char, kSealNonceBytes> nonce = {};
  std::memcpy(nonce.data(), frame->data(), kSealCounterBytes);
  unsigned char* const text = SealBytesOf(frame) + kSealCounterBytes;
  const int size = static_cast<int>(frame->size() - kSealCounterBytes - kSealTagBytes);
  unsigned char* const tag = text + size;

  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> owner(EVP_CIPHER_CTX_new(),
                                                                              EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const cipher = owner.get();
  CHECK(cipher != nullptr);
  CHECK_EQ(EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, key.data(), nonce.data(),
                             static_cast<int>(direction)),
           1);
  int done = 0;
  CHECK_EQ(EVP_CipherUpdate(cipher, nullptr, &done, SealBytesOf(&associated),
                            static_cast<int>(associated.size())),
           1);
  CHECK_EQ(EVP_CipherUpdate(cipher, text, &done, text, size), 1);
  CHECK_EQ(done, size);
  if (direction == SealDirection::kDecrypt) {
    CHECK_EQ(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, kSealTagBytes, tag), 1);
    return EVP_CipherFinal_ex(cipher, tag, &done) == 1;
  }
  return EVP_CipherFinal_ex(cipher, tag, &done) == 1 &&
         EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, kSealTagBytes, tag) == 1;
}

}  // namespace

backup::v1::Header SealedBackupHeader(backup::v1::Header header, const BackupKey& key) {
  std::string salt(kBackupSaltBytes, '\0');
  CHECK_EQ(RAND_bytes(SealBytesOf(&salt), kBackupSaltBytes), 1);
  header.set_format(kSealedBackupFormat);
  header.set_key_id(key.Id());
  header.set_salt(std::move(salt));
  return header;
}

BackupSeal::BackupSeal(const BackupKey& backup_key, std::string_view header_body)
    : key_(backup_key), header_hash_(SHA256_DIGEST_LENGTH, '\0') {
  CHECK_EQ(EVP_Digest(header_body.data(), header_body.size(), SealBytesOf(&header_hash_), nullptr,
                      EVP_sha256(), nullptr),
           1);
}

std::string BackupSeal::AssociatedData(BackupFrameKind kind) const {
  std::string data(1, static_cast<char>(kind));
  data += header_hash_;
  return data;
}

std::string_view BackupSeal::Seal(BackupFrameKind kind, std::string_view body) {
  frame_.clear();
  PutFixed64(&frame_, counter_++);
  DeflateFrame(body, &frame_);
  frame_.append(kSealTagBytes, '\0');
  CHECK(RunSealCipher(SealDirection::kEncrypt, key_, AssociatedData(kind), &frame_));
  return frame_;
}

absl::StatusOr<std::string_view> BackupSeal::Open(BackupFrameKind kind, std::string_view sealed) {
  if (sealed.size() < kSealCounterBytes + kSealTagBytes) {
    return absl::DataLossError("this part is too short to be encrypted");
  }
  frame_.assign(sealed);
  if (!RunSealCipher(SealDirection::kDecrypt, key_, AssociatedData(kind), &frame_)) {
    return absl::DataLossError(
        "authentication failed: this part or the header was changed, or they are from different "
        "backups");
  }
  uint64_t counter = 0;
  CHECK(ByteReader(frame_).Fixed64(&counter));
  const bool skips_chunks = kind == BackupFrameKind::kTrailer && counter_ == 0;
  if (counter != counter_ && !skips_chunks) {
    return absl::DataLossError(absl::StrCat("this is part ", counter, " and not part ", counter_,
                                            ": parts are missing, repeated or out of order"));
  }
  counter_ = counter + 1;
  const size_t size = frame_.size() - kSealCounterBytes - kSealTagBytes;
  return InflateFrame(std::string_view(frame_).substr(kSealCounterBytes, size), &inflated_);
}

}  // namespace holdfast
