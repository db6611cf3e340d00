#include "base/line_writer.h"

#include <fcntl.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Kind = LineWriter::Kind;

// The parameter is the pipe's flags: some supervisors hand over one that does not block.
class LineWriterTest : public testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    ASSERT_EQ(pipe(ends_), 0);
    ASSERT_EQ(fcntl(ends_[1], F_SETFL, GetParam()), 0);
    writer_ =
        std::make_unique<LineWriter>(ends_[1], [this](const DroppedLines& gap) { gap_ = gap; });
  }
  std::string ReadToTheEnd() {
    const std::jthread closer([this] {
      writer_.reset();
      close(ends_[1]);
    });
    std::string text;
    char buffer[65536];
    for (ssize_t count = 0; (count = read(ends_[0], buffer, sizeof(buffer))) > 0;) {
      text.append(buffer, static_cast<size_t>(count));
    }
    close(ends_[0]);
    return text;
  }

  int ends_[2] = {};
  DroppedLines gap_;
  std::unique_ptr<LineWriter> writer_;
};

TEST_P(LineWriterTest, KeepsLinesInOrderWhileNobodyReads) {
  std::string expected;
  for (int i = 0; i < 3000; ++i) {
    const std::string line = absl::StrCat(i, std::string(100, '.'), "\n");
    expected += line;
    writer_->Write(line, Kind::kOrdinary);
  }
  writer_->Flush();
  EXPECT_TRUE(ReadToTheEnd() == expected);
  EXPECT_EQ(gap_.lines, 0u);
}

TEST_P(LineWriterTest, CountsEachLineBeyondItsBoundAndDropsAuditRecordsLast) {
  const std::string line = std::string(999, '.') + "\n";
  for (int i = 0; i < 3000; ++i) writer_->Write(line, Kind::kOrdinary);
  for (int i = 0; i < 3000; ++i) writer_->Write(line, Kind::kAudit);
  EXPECT_GT(writer_->dropped().lines, 0u);
  EXPECT_EQ(writer_->dropped().audit_records, 0u);
  for (int i = 0; i < 9000; ++i) writer_->Write(line, Kind::kAudit);
  const DroppedLines dropped = writer_->dropped();
  EXPECT_GT(dropped.audit_records, 0u);
  EXPECT_EQ(ReadToTheEnd().size(), (15'000 - dropped.lines) * line.size());
  EXPECT_EQ(gap_.lines, dropped.lines);
  EXPECT_EQ(gap_.audit_records, dropped.audit_records);
}

TEST_P(LineWriterTest, SurvivesAReaderThatIsGone) {
  close(ends_[0]);
  writer_->Write("line\n", Kind::kOrdinary);
  for (int i = 0; i < 60; ++i) writer_->Flush();
  EXPECT_EQ(writer_->dropped().lines, 1u);
  close(ends_[1]);
}

INSTANTIATE_TEST_SUITE_P(Pipes, LineWriterTest, testing::Values(0, O_NONBLOCK));

}  // namespace
}  // namespace holdfast
