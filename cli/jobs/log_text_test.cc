#include "cli/jobs/log_text.h"

#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

std::string NumberedLogLines(int begin, int end) {
  std::string text;
  for (int line = begin; line < end; ++line) text += "row " + std::to_string(line) + "\n";
  return text;
}

TEST(LogOfFailure, FindsOnlyWhatALibraryHasAppended) {
  const struct {
    const char* stack;
    const char* log;
  } cases[] = {
      {"", ""},
      {"Log:\na", "a"},
      {"at main\n\nLog:\na\n\nLog:\nb", "a\n\nLog:\nb"},
      {"at main\n\n\nLast progress: 40% two\nlines\nLog:\n...\na", "...\na"},
      {"at main\n\nLast progress: 40%", ""},
      {"at main\nLog:\na", ""},
      {"at main\n\n", ""},
  };
  for (const auto& one : cases) {
    v1::FailureRecord failure;
    failure.set_stack(one.stack);
    EXPECT_EQ(std::string(LogOfFailure(failure)), one.log) << one.stack;
    failure.set_type("exit code 1");
    EXPECT_EQ(std::string(LogOfFailure(failure)), one.stack);
  }
}

TEST(ContinueLog, GrowingLogGivesItsNewLines) {
  EXPECT_EQ(ContinueLog("", "...\na").text, "...\na");
  EXPECT_EQ(ContinueLog("a", "a").text, "");
  EXPECT_EQ(ContinueLog("a", "a\na\nb").text, "a\nb");
  EXPECT_EQ(ContinueLog("a\n", "a\nb\n").text, "b");
  EXPECT_EQ(ContinueLog("a\nhalf", "a\nhalf a line").text, "half a line");
  EXPECT_FALSE(ContinueLog("a", "a\na\nb").follows_gap);
}

TEST(ContinueLog, TailThatMovesGivesEachLineOnce) {
  const std::string shown = NumberedLogLines(0, 100);
  const LogContinuation next = ContinueLog(shown, "...\n" + NumberedLogLines(50, 150).substr(2));
  EXPECT_EQ(next.text + "\n", NumberedLogLines(100, 150));
  EXPECT_FALSE(next.follows_gap);
  EXPECT_EQ(ContinueLog(shown, NumberedLogLines(95, 100)).text, "");
  EXPECT_EQ(ContinueLog(NumberedLogLines(50, 99), shown).text, "row 99");
}

TEST(ContinueLog, ShortMatchDoesNotHideAGap) {
  const std::string tail = "9\n" + NumberedLogLines(200, 300);
  const LogContinuation next = ContinueLog(NumberedLogLines(0, 100), tail);
  EXPECT_EQ(next.text + "\n", tail);
  EXPECT_TRUE(next.follows_gap);
}

TEST(PrintableLog, KeepsLinesAndTabsButNoEscapeSequence) {
  EXPECT_EQ(PrintableLog("a\tb\n\n\x1b[2J\r"), "a\tb\n\n\\x1b[2J\\r\n");
}

}  // namespace
}  // namespace holdfast
