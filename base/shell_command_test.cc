#include "base/shell_command.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(ShellCommand, QuotesOnlyWhatAShellWouldChange) {
  EXPECT_EQ(ShellCommand({"--dir", "/a/b", "1=h:7,2=i:7"}), "--dir /a/b 1=h:7,2=i:7");
  EXPECT_EQ(ShellCommand({"", "a b", "$HOME", "~", "it's"}), R"('' 'a b' '$HOME' '~' 'it'\''s')");
  EXPECT_EQ(ShellCommand({"a\n1'\xff"}), R"($'a\x0a1\x27\xff')");
}

}  // namespace
}  // namespace holdfast
