#include "cli/jobs/line_jobs.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Bodies = std::vector<std::string>;

struct Result {
  Bodies bodies;
  Bodies notes;
  uint64_t empty_lines = 0;
  absl::Status status;
  size_t messages = 0;
};

Result Read(const std::string& content, TextLines::Form form = TextLines::Form::kText) {
  v1::JobSpec spec;
  spec.set_priority(7);
  size_t given = 0;
  LineJobs jobs(
      [&](char* to, size_t size) {
        const size_t count = content.copy(to, size, given);
        given += count;
        return absl::StatusOr<size_t>(count);
      },
      form, "q", spec);
  Result result;
  for (v1::EnqueueStreamRequest message; jobs.Next(&message); message.Clear()) {
    EXPECT_EQ(message.queue(), "q");
    ++result.messages;
    for (const v1::JobSpec& job : message.jobs()) {
      EXPECT_EQ(job.priority(), 7u);
      result.bodies.push_back(job.body());
    }
  }
  result.notes = jobs.notes();
  result.empty_lines = jobs.empty_lines();
  result.status = jobs.status();
  return result;
}

// Windows' line ends were in each body, the byte-order mark in the first, and empty lines were
// jobs.
TEST(LineJobs, TheSameTextGivesTheSameJobs) {
  const Bodies expected = {"anna", "bj\xc3\xb6rn"};
  for (const std::string& content :
       {std::string("anna\nbj\xc3\xb6rn\n"), std::string("anna\nbj\xc3\xb6rn"),
        std::string("\xef\xbb\xbf"
                    "anna\r\nbj\xc3\xb6rn\r\n"),
        std::string("\nanna\n\r\nbj\xc3\xb6rn\n\n"),
        std::string("\xff\xfe"
                    "a\0n\0n\0a\0\n\0b\0j\0\xf6\0r\0n\0",
                    22)}) {
    const Result result = Read(content);
    EXPECT_EQ(result.bodies, expected);
    EXPECT_TRUE(result.notes.empty()) << result.notes.front();
    EXPECT_TRUE(result.status.ok()) << result.status;
  }
  EXPECT_EQ(Read("\nanna\n\r\n").empty_lines, 2u);
}

TEST(LineJobs, AsBytesEachLineIsAJobAsItIs) {
  const Result result = Read("a\r\n\n\xff", TextLines::Form::kBytes);
  EXPECT_EQ(result.bodies, Bodies({"a\r", "", "\xff"}));
  EXPECT_EQ(result.empty_lines, 0u);
  EXPECT_TRUE(result.notes.empty());
}

TEST(LineJobs, BytesThatAreNoTextGoThroughWithANote) {
  const Result old_page = Read("a\nbj\xf6rn\nk\xf6ln\n");
  EXPECT_EQ(old_page.bodies, Bodies({"a", "bj\xf6rn", "k\xf6ln"}));
  ASSERT_EQ(old_page.notes.size(), 1u) << "the first such line only";
  EXPECT_EQ(old_page.notes[0].find("line 2 is not UTF-8"), 0u) << old_page.notes[0];
  const Result no_mark = Read(std::string("a\0b\0", 4));
  EXPECT_EQ(no_mark.notes.at(0).find("line 1 has NUL bytes"), 0u);
}

TEST(LineJobs, JoinedFilesLoseTheirMarksOrGetANote) {
  const Result joined = Read("\ufeffanna\r\n\ufeff\r\n\ufeffbert\r\n");
  EXPECT_EQ(joined.bodies, Bodies({"anna", "bert"}));
  EXPECT_TRUE(joined.notes.empty());
  const Result unended = Read("\ufeffanna\nbert\ufeffcarl\ndora\ufeffemil\n");
  EXPECT_EQ(unended.bodies, Bodies({"anna", "bert\ufeffcarl", "dora\ufeffemil"}));
  ASSERT_EQ(unended.notes.size(), 1u);
  EXPECT_EQ(unended.notes[0].find("line 2 has a byte-order mark inside it"), 0u);
}

TEST(LineJobs, TrailingSpacesStayAndGetANote) {
  const Result result = Read("anna\nbert \n  \n");
  EXPECT_EQ(result.bodies, Bodies({"anna", "bert ", "  "}));
  ASSERT_EQ(result.notes.size(), 1u);
  EXPECT_EQ(result.notes[0].find("line 2 ends with a space"), 0u);
}

TEST(LineJobs, WhatComesBeforeAnErrorIsGiven) {
  const Result result =
      Read(std::string("\xff\xfe"
                       "a\0\n\0b\0\n\0c\0\0\xdc",
                       14));
  EXPECT_EQ(result.status.message(), "line 3 is not valid UTF-16: save the text as UTF-8");
  EXPECT_EQ(result.bodies, Bodies({"a", "b"}));
}

TEST(LineJobs, LongLineGoesAlone) {
  const Bodies lines = {"a", std::string(900 << 10, 'b'), "c"};
  const Result result = Read(lines[0] + "\n" + lines[1] + "\n" + lines[2]);
  EXPECT_TRUE(result.bodies == lines);
  EXPECT_EQ(result.messages, 3u);
}

TEST(LineJobs, ManyLinesTakeSeveralMessages) {
  std::string content;
  for (int i = 0; i < 1000; ++i) content += "x\n";
  const Result result = Read(content);
  EXPECT_EQ(result.bodies.size(), 1000u);
  EXPECT_EQ(result.messages, 5u);
}

}  // namespace
}  // namespace holdfast
