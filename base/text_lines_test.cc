#include "base/text_lines.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using std::string_literals::operator""s;
using Lines = std::vector<std::string>;

constexpr size_t kLineBytesMax = 100;

// Gives `content` in pieces of `piece` bytes.
TextLines::Source Pieces(const std::string& content, size_t piece) {
  return [content, piece, at = size_t{0}](char* to, size_t size) mutable {
    const size_t count = std::min({piece, size, content.size() - at});
    content.copy(to, count, at);
    at += count;
    return absl::StatusOr<size_t>(count);
  };
}

// The lines, and at last what is wrong, if anything is.
Lines Read(const std::string& content, size_t piece,
           TextLines::Form form = TextLines::Form::kText) {
  TextLines text(Pieces(content, piece), form, kLineBytesMax);
  Lines lines;
  for (std::string line;;) {
    const absl::StatusOr<bool> more = text.Next(&line);
    if (!more.ok()) {
      lines.emplace_back(more.status().message());
      return lines;
    }
    if (!*more) return lines;
    lines.push_back(line);
    EXPECT_EQ(text.number(), lines.size());
  }
}

std::string Utf16(const std::u16string& text, bool big) {
  std::string bytes;
  for (const char16_t unit : u'\ufeff' + text) {
    const char halves[] = {static_cast<char>(unit >> 8), static_cast<char>(unit & 0xff)};
    bytes += {halves[big ? 0 : 1], halves[big ? 1 : 0]};
  }
  return bytes;
}

TEST(TextLines, AreTheSameHoweverTheTextWasSaved) {
  const Lines expected = {"anna", "", "bj\xc3\xb6rn \xf0\x9f\x98\x80"};
  const std::string text = "anna\n\nbj\xc3\xb6rn \xf0\x9f\x98\x80";
  const std::u16string wide = u"anna\r\n\r\nbj\u00f6rn \U0001f600\r\n";
  for (const size_t piece : {1, 2, 3, 1000}) {
    EXPECT_EQ(Read(text, piece), expected);
    EXPECT_EQ(Read(text + "\n", piece), expected);
    EXPECT_EQ(Read("\xef\xbb\xbf" + text, piece), expected);
    EXPECT_EQ(Read("anna\r\n\r\nbj\xc3\xb6rn \xf0\x9f\x98\x80\r\n", piece), expected);
    EXPECT_EQ(Read(Utf16(wide, /*big=*/false), piece), expected);
    EXPECT_EQ(Read(Utf16(wide, /*big=*/true), piece), expected);
  }
}

// Python's csv module ends rows with CR CR LF on Windows, which left a CR in each line.
TEST(TextLines, LoseWhatWindowsProgramsAdd) {
  const std::string longest(kLineBytesMax, 'x');
  for (const size_t piece : {1, 1000}) {
    EXPECT_EQ(Read("a\r\r\n\r\r\n" + longest + "\r\r\n", piece), Lines({"a", "", longest}));
    EXPECT_EQ(Read(Utf16(u"a\r\r\nb\r\r\n", /*big=*/false), piece), Lines({"a", "b"}));
    EXPECT_EQ(Read("a\r\r\n\x1a", piece, TextLines::Form::kBytes), Lines({"a\r\r", "\x1a"}));
  }
}

TEST(TextLines, JoinedFilesLoseAllTheirMarks) {
  const std::string mark = "\xef\xbb\xbf";
  const std::string files[] = {mark + "a\r\nb\xc3\xb6\r\n",
                               Utf16(u"a\r\nb\u00f6\r\n", /*big=*/false),
                               Utf16(u"a\nb\u00f6\n", /*big=*/true)};
  const Lines twice = {"a", "b\xc3\xb6", "a", "b\xc3\xb6"};
  for (const size_t piece : {1, 2, 3, 5, 1000}) {
    for (const std::string& second : files) {
      for (const std::string& first : files) EXPECT_EQ(Read(first + second, piece), twice);
      EXPECT_EQ(Read("a\nb\xc3\xb6\n" + second, piece), twice);
      EXPECT_EQ(Read(absl::StrCat(files[0], mark, second, mark), piece), twice) << "empty files";
    }
  }
}

TEST(TextLines, BytesThatOnlyResembleTheStartOfAFileStay) {
  const Lines lines = {"a\xef\xbb\xbf!", "\xff\x81\x82", "\xef\xbb"};
  for (const size_t piece : {1, 1000}) {
    EXPECT_EQ(Read(lines[0] + "\n" + lines[1] + "\n" + lines[2], piece), lines);
  }
}

TEST(TextLines, Utf8WithoutAMarkAfterUtf16IsAnError) {
  const std::string first = Utf16(u"a\r\n", /*big=*/false);
  for (const std::string second : {"carl\n", "carl\r\n", "carl\ndora\n"}) {
    EXPECT_EQ(Read(first + second, 3),
              Lines({"a", "line 2 is not valid UTF-16: save the text as UTF-8"}));
  }
  EXPECT_EQ(Read(Utf16(u"\u4ee5\u4e0a", /*big=*/false), 3), Lines({"\u4ee5\u4e0a"}));
  EXPECT_EQ(Read(Utf16(u"\u0a2a\u0a70", /*big=*/false), 3), Lines({"\u0a2a\u0a70"}));
}

TEST(TextLines, OfNothingAreNone) {
  EXPECT_EQ(Read("", 9), Lines());
  EXPECT_EQ(Read("\xef\xbb\xbf", 9), Lines());
  EXPECT_EQ(Read("\n", 9), Lines({""}));
  EXPECT_EQ(Read("a\r", 9), Lines({"a"}));
}

TEST(TextLines, KeepBytesOfOldCodePages) { EXPECT_EQ(Read("bj\xf6rn\n", 9), Lines({"bj\xf6rn"})); }

// Otherwise, a comment that ends with a CR would hide the line after it.
TEST(TextLines, RejectOtherLineEndsAndCtrlZ) {
  const std::string why =
      " has a carriage return inside it: save the text with LF or CRLF line ends";
  EXPECT_EQ(Read("# a\rb\r", 9), Lines({"line 1" + why}));
  EXPECT_EQ(Read("a\n# b\rc\n", 9), Lines({"a", "line 2" + why}));
  EXPECT_EQ(Read("a\rb\r\n", 9, TextLines::Form::kTextWithCrs), Lines({"a\rb"}));
  EXPECT_EQ(Read("a\r\n\x1a", 9), Lines({"a", "line 2 ends with Ctrl-Z: remove that character"}));
}

TEST(TextLines, InUtf16EndOnlyAtAWholeUnit) {
  for (const size_t piece : {1, 3, 1000}) {
    for (const bool big : {false, true}) {
      EXPECT_EQ(Read(Utf16(u"\u0a2a\u4e00\u0a2a\na", big), piece),
                Lines({"\u0a2a\u4e00\u0a2a", "a"}));
    }
  }
}

// A slow producer's job must not wait for the next line.
TEST(TextLines, ComeWithoutWaitingForMoreInput) {
  for (const std::string& content : {"a\n"s, Utf16(u"a\n", /*big=*/false)}) {
    int reads = 0;
    const auto source = [&](char* to, size_t size) {
      return ++reads == 1 ? content.copy(to, size) : 0;
    };
    std::string line;
    EXPECT_TRUE(TextLines(source, TextLines::Form::kText, kLineBytesMax).Next(&line).value());
    EXPECT_EQ(reads, 1);
  }
}

TEST(TextLines, AsBytesEndAtLineFeedsOnly) {
  const std::string content = "\xef\xbb\xbf"s + "a\r\n\r\rb\0c"s;
  EXPECT_EQ(Read(content, 2, TextLines::Form::kBytes), Lines({"\xef\xbb\xbf"
                                                              "a\r",
                                                              "\r\rb\0c"s}));
}

TEST(TextLines, SayWhichLineIsWrong) {
  const std::string longest(kLineBytesMax, 'x');
  EXPECT_EQ(Read("a\n" + longest + "\r\n", 7), Lines({"a", longest}));
  EXPECT_EQ(Read("a\n" + longest + "x\nb\n", 7), Lines({"a", "line 2 is longer than 100"}));
  EXPECT_EQ(Read("a\n" + longest + longest, 7), Lines({"a", "line 2 is longer than 100"}));
  const Lines damaged = {"a", "line 2 is not valid UTF-16: save the text as UTF-8"};
  for (const std::u16string& wrong : {u"a\n\xd800!"s, u"a\n\xdc00"s, u"a\n\xd800"s}) {
    EXPECT_EQ(Read(Utf16(wrong, /*big=*/false), 1000), damaged);
  }
  EXPECT_EQ(Read(Utf16(u"a\nb", /*big=*/false) + "c", 1000), damaged);
  EXPECT_EQ(Read("\xff\xfe\0\0a\0\0\0"s, 3), Lines({"the text is UTF-32: save it as UTF-8"}));
}

TEST(TextLines, EndWithTheErrorOfTheirSource) {
  TextLines text([](char*, size_t) { return absl::DataLossError("disk"); }, TextLines::Form::kText,
                 kLineBytesMax);
  std::string line;
  EXPECT_EQ(text.Next(&line).status(), absl::DataLossError("disk"));
}

}  // namespace
}  // namespace holdfast
