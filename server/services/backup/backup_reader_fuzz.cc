// Reads the input as a backup's stream: once as it is, and once with correct checksums, because
// otherwise no mutation would reach the decoders behind them. Also reads it as restored.json.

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
#include "server/services/backup/backup_reader.h"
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

// Damage always has the file's name. The only other refusal is that of a later version's backup.
void ReadStream(std::string bytes) {
  if (bytes.empty()) return;
  StdioFile file(fmemopen(bytes.data(), bytes.size(), "rb"));
  CHECK(file != nullptr);
  auto reader = BackupReader::OpenStream(BackupFrames(std::move(file), "input"));
  const absl::Status status = reader.ok() ? reader->Skim().status() : reader.status();
  if (status.ok() || absl::IsFailedPrecondition(status)) return;
  CHECK(absl::IsDataLoss(status));
  CHECK(std::string(status.message()).starts_with("input "));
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
  holdfast::ReadAsRestoredFile(input);
  return 0;
}
