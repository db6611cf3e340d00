#include "base/escapes.h"

#include <optional>
#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(Escapes, JsonFollowsTheChosenEscapes) {
  constexpr std::string_view kText = "\"\\/\n\r\t\x1f\x7f\xC3\xA9\xC3";
  std::string out;
  EXPECT_FALSE(AppendJsonEscaped(kText, {}, &out));
  EXPECT_EQ(out, "\\\"\\\\/\\u000a\\u000d\\u0009\\u001f\x7f\xC3\xA9\xEF\xBF\xBD");
  out.clear();
  AppendJsonEscaped(kText, {.short_forms = "\n", .replacement = "\\ufffd"}, &out);
  EXPECT_EQ(out, "\\\"\\\\/\\n\\u000d\\u0009\\u001f\x7f\xC3\xA9\\ufffd");
  out.clear();
  EXPECT_TRUE(AppendJsonEscaped("\n\r\t\x1f\xC3\xA9.",
                                {.short_forms = "\n\r\t", .hex_digits = kUpperHexDigits}, &out));
  EXPECT_EQ(out, "\\n\\r\\t\\u001F\xC3\xA9.");
}

TEST(Escapes, PercentEncodingKeepsOnlyPlainBytes) {
  EXPECT_EQ(PercentEncoded("azAZ09-._~ +/%\xC3\xA9"), "azAZ09-._~%20%2B%2F%25%C3%A9");
  EXPECT_EQ(PercentEncoded("a+.$", AlphanumericsAnd("+"), '$'), "a+$2E$24");
  EXPECT_EQ(PercentEncoded("a ,\x7f\n", AsciiTextWithout(",\x7f")), "a %2C%7F%0A");
}

TEST(Escapes, PlusIsSpaceOnlyInForms) {
  EXPECT_EQ(PercentDecoded("a+%2b%2B%ff"), "a+++\xff");
  EXPECT_EQ(PercentDecoded("a+%2b", kFormSyntax), "a +");
  EXPECT_EQ(PercentDecoded("$2E%2E", {.mark = '$'}), ".%2E");
}

TEST(Escapes, MarkWithoutDigitsIsRejectedOrKept) {
  for (const std::string text : {"%", "%4", "%4g", "%g4", "%-1", "% 1"}) {
    EXPECT_EQ(PercentDecoded(text), std::nullopt) << text;
    EXPECT_EQ(PercentDecodedLeniently("%41" + text), "A" + text);
  }
  EXPECT_EQ(PercentDecodedLeniently("%%41%+", kFormSyntax), "%A% ");
}

}  // namespace
}  // namespace holdfast
