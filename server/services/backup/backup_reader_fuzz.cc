// Reads the input as a backup's stream: once as it is, and once with correct checksums, because
// otherwise no mutation would reach the decoders behind them. No mutation passes a tag
// either, so it also inflates the input directly. And it reads it as a key file and restored.json.

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/crc32c.h"
#include "server/services/backup/backup_format.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/frame_compression.h"
#include "server/services/backup/restored_founder.h"

namespace holdfast {
namespace {

std::string WithCorrectChecksums(std::string_view input) {
  std::string out;
  while (input.size() >= kBackupFrameHeadBytes) {
    const auto kind = static_cast<BackupFrameKind>(input[4]);
    uint32_t size = 0;
    std::memcpy(&size, input.data() + 5, sizeof(size));
    std::string body(input.substr(kBackupFrameHeadBytes, size % kBackupFrameBytesMax));
    input.remove_prefix(kBackupFrameHeadBytes + body.size());
    if (kind == BackupFrameKind::kChunk && body.size() >= sizeof(uint32_t)) {
      const uint32_t crc = Crc32c(std::string_view(body).substr(sizeof(uint32_t)));
      std::memcpy(body.data(), &crc, sizeof(crc));
    }
    out.append(BackupFrameHead(kind, body)).append(body);
  }
  return out;
}

// That of testdata/format2.key.
constexpr char kFuzzedBackupKey[] = "hfbk1:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

// Damage always has the file's name. The only other refusals are a later version and a wrong key.
void ReadStream(std::string bytes) {
  if (bytes.empty()) return;
  StdioFile file(fmemopen(bytes.data(), bytes.size(), "rb"));
  CHECK(file != nullptr);
  auto reader = BackupReader::OpenLockedStream(BackupFrames(std::move(file), "input"));
  absl::Status status = reader.status();
  if (status.ok()) {
    status = reader->Unlock({.keys = *ParseBackupKeys(kFuzzedBackupKey), .allow_plain = true});
  }
  if (status.ok()) status = reader->Skim().status();
  if (status.ok() || absl::IsFailedPrecondition(status)) return;
  CHECK(absl::IsDataLoss(status));
  CHECK(std::string(status.message()).starts_with("input "));
}

void ReadAsDeflatedFrame(std::string_view input) {
  std::string buffer;
  const auto inflated = InflateFrame(input, &buffer);
  CHECK(inflated.ok() || absl::IsDataLoss(inflated.status()));
  CHECK_LE(buffer.size(), kBackupFrameBytesMax + 1);
  const std::string_view body = input.substr(0, kBackupFrameBytesMax);
  std::string deflated;
  DeflateFrame(body, &deflated);
  const auto again = InflateFrame(deflated, &buffer);
  CHECK(again.ok() && *again == body);
}

void ReadAsKeyFile(std::string_view text) {
  const auto keys = ParseBackupKeys(text);
  if (!keys.ok()) {
    CHECK(absl::IsInvalidArgument(keys.status()));
    return;
  }
  CHECK(!keys->empty());
  for (const BackupKey& key : *keys) CHECK(ParseBackupKeys(key.Text())->at(0).Id() == key.Id());
}

void ReadAsRestoredFile(std::string_view text) {
  const std::optional<RestoredFounder> founder = DecodeRestoredFounder(text);
  if (!founder.has_value()) return;
  CHECK(!founder->nodes.empty());
  CHECK(DecodeRestoredFounder(EncodeRestoredFounder(*founder)) == founder);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  holdfast::ReadStream(std::string(input));
  holdfast::ReadStream(holdfast::WithCorrectChecksums(input));
  holdfast::ReadAsDeflatedFrame(input);
  holdfast::ReadAsKeyFile(input);
  holdfast::ReadAsRestoredFile(input);
  return 0;
}
