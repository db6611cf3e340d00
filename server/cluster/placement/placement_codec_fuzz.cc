// Any bytes, with and without a matching checksum: an error, or a table that encodes to them again.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "server/cluster/placement/placement_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string plain(reinterpret_cast<const char*>(data), size);
  std::string summed = plain;
  holdfast::PutFixed32(&summed, holdfast::Crc32c(plain));
  for (const std::string& bytes : {plain, summed}) {
    const auto table = holdfast::DecodePlacement(bytes);
    if (!table.ok()) continue;
    CHECK(holdfast::EncodePlacement(*table) == bytes);
    for (const holdfast::PlacementRow& row : table->rows) CHECK(!row.voters.empty());
  }
  return 0;
}
