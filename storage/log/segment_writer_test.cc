#include "storage/log/segment_writer.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "gtest/gtest.h"
#include "storage/faulty/faulty_file_system.h"

namespace holdfast {
namespace {

// Returns how often a synced record of these sizes has made the file grow beyond its records.
int StretchesOfZeros(const std::vector<size_t>& sizes, int rounds) {
  FaultyFileSystem files;
  EXPECT_TRUE(files.CreateDirectory("log").ok());
  const std::shared_ptr<File> file = files.Open("log/segment", OpenMode::kCreate).value();
  const auto writer = SegmentWriter::Start(file, {.sequence = 1}, "", 64 << 20, 0).value();
  int stretches = 0;
  for (int round = 0; round < rounds; ++round) {
    for (const size_t size : sizes) {
      const std::string bytes(size, 'x');
      const std::string_view payload = bytes;
      const uint64_t before = file->Size().value();
      const uint64_t end = writer->Add({}, {&payload, 1}).value() + RecordBytes(size);
      EXPECT_TRUE(writer->Sync().ok());
      const uint64_t after = file->Size().value();
      if (after > before && after > end) ++stretches;
    }
  }
  return stretches;
}

TEST(SegmentWriter, ZerosLeadSmallWrites) { EXPECT_EQ(StretchesOfZeros({16 << 10}, 150), 2); }

// A busy queue logs small hand-outs and deletes between its enqueues.
TEST(SegmentWriter, SmallWritesBetweenLargeOnesGetNoZeros) {
  EXPECT_EQ(StretchesOfZeros({200 << 10, 500, 500}, 15), 0);
}

}  // namespace
}  // namespace holdfast
