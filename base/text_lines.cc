#include "base/text_lines.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

constexpr size_t kTextPieceBytes = 64 << 10;
constexpr size_t kMarkBytesMax = 4;
constexpr size_t kLineEndBytesMax = 3;

// A UTF-8 file without a mark that follows one in UTF-16LE reads as a single line without ASCII.
// Most of it is CJK characters, but its final LF makes the last one U+0Axx, which is Indic.
bool IsUtf8ReadAsUtf16(std::string_view line) {
  char32_t code = 0;
  bool has_cjk = false;
  while (!line.empty()) {
    const Utf8Character character = FirstCharacter(line);
    code = character.code;
    if (character.bytes < 2) return false;
    has_cjk |= code >= 0x2e80;
    line.remove_prefix(character.bytes);
  }
  return has_cjk && code >> 8 == '\n';
}

}  // namespace

absl::StatusOr<bool> TextLines::Next(std::string* line) {
  size_t looked_at = begin_;
  size_t end = std::string::npos;
  for (;;) {
    end = text_.find(end_, looked_at);
    if (end != std::string::npos) break;
    RETURN_IF_ERROR(damage_);
    if (at_end_) break;
    const size_t pending = text_.size() - begin_;
    if (pending > line_bytes_max_ + kLineEndBytesMax) return TooLong();
    RETURN_IF_ERROR(ReadMore());  // moves what is pending to the front
    looked_at = pending;
  }
  const std::string_view rest = std::string_view(text_).substr(begin_);
  if (rest.empty() || (form_ == Form::kText && number_ > 0 && rest == "\x1a")) return false;
  if (end == std::string::npos && number_ == 0 && form_ == Form::kText) {
    end = text_.find('\r', begin_);
    if (end < text_.size() - 1) end_ = '\r';
  }
  if (end == std::string::npos) end = text_.size();
  line->assign(text_, begin_, end - begin_);
  if (form_ == Form::kText) line->erase(line->find_last_not_of('\r') + 1);
  if (line->size() > line_bytes_max_) return TooLong();
  begin_ = std::min(end + 1, text_.size());
  ++number_;
  return true;
}

absl::Status TextLines::TooLong() const {
  return absl::InvalidArgumentError(
      absl::StrCat("line ", number_ + 1, " is longer than ", SizeText(line_bytes_max_)));
}

absl::Status TextLines::Damaged() const {
  const auto from = text_.begin() + static_cast<ptrdiff_t>(begin_);
  const auto line = number_ + 1 + static_cast<uint64_t>(std::count(from, text_.end(), '\n'));
  return absl::InvalidArgumentError(
      absl::StrCat("line ", line, " is not valid UTF-16: save the text as UTF-8"));
}

absl::Status TextLines::ReadMore() {
  text_.erase(0, begin_);
  begin_ = 0;
  const size_t before = undecoded_.size();
  undecoded_.resize(before + kTextPieceBytes);
  ASSIGN_OR_RETURN(const size_t count, source_(undecoded_.data() + before, kTextPieceBytes));
  undecoded_.resize(before + count);
  at_end_ = count == 0;
  damage_ = Decode();
  return absl::OkStatus();
}

absl::Status TextLines::Decode() {
  std::string_view rest = undecoded_;
  if (form_ == Form::kBytes) text_.append(std::exchange(rest, {}));
  while (DropMarks(&rest)) {
    if (encoding_ == Encoding::kUtf32) {
      return absl::InvalidArgumentError("the text is UTF-32: save it as UTF-8");
    }
    if (rest.empty()) break;
    if (encoding_ == Encoding::kUtf8) {
      const auto end = std::ranges::find_if(rest, [](char c) { return c == '\n' || c == '\r'; });
      const size_t bytes = std::min(static_cast<size_t>(end - rest.begin()) + 1, rest.size());
      text_.append(rest.substr(0, bytes));
      rest.remove_prefix(bytes);
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_whole, DecodeUtf16(&rest));
    if (!is_whole) break;
  }
  undecoded_.erase(0, undecoded_.size() - rest.size());
  if (!at_end_) return absl::OkStatus();
  const std::string_view last_line = std::string_view(text_).substr(text_.rfind('\n') + 1);
  const bool is_misread = encoding_ == Encoding::kUtf16Little && IsUtf8ReadAsUtf16(last_line);
  return is_misread || !undecoded_.empty() ? Damaged() : absl::OkStatus();
}

bool TextLines::DropMarks(std::string_view* rest) {
  using std::string_view_literals::operator""sv;
  static constexpr std::pair<std::string_view, Encoding> kMarks[] = {
      {"\xff\xfe\0\0"sv, Encoding::kUtf32},
      {"\0\0\xfe\xff"sv, Encoding::kUtf32},
      {"\xef\xbb\xbf", Encoding::kUtf8},
      {"\xff\xfe", Encoding::kUtf16Little},
      {"\xfe\xff", Encoding::kUtf16Big}};
  const char last = text_.empty() ? '\n' : text_.back();
  while ((last == '\n' || last == '\r') && !rest->empty()) {
    if (rest->size() < kMarkBytesMax && !at_end_) {
      const auto may_begin = [rest](const auto& mark) { return mark.first[0] == rest->front(); };
      return std::ranges::none_of(kMarks, may_begin);
    }
    const auto* const mark = std::ranges::find_if(
        kMarks, [rest](const auto& each) { return rest->starts_with(each.first); });
    if (mark == std::end(kMarks)) break;
    // A later line of binary data may begin with FF FE, so UTF-16 must show a zero byte there.
    const bool is_first = number_ == 0 && text_.empty();
    const bool is_doubtful = encoding_ == Encoding::kUtf8 && !is_first &&
                             rest->substr(0, kMarkBytesMax).find('\0') == std::string_view::npos;
    if (mark->second != encoding_ && (last == '\r' || is_doubtful)) break;
    encoding_ = mark->second;
    rest->remove_prefix(mark->first.size());
  }
  return true;
}

absl::StatusOr<bool> TextLines::DecodeUtf16(std::string_view* rest) {
  const auto unit = [this, rest](size_t at) {
    const auto first = static_cast<unsigned char>((*rest)[at]);
    const auto second = static_cast<unsigned char>((*rest)[at + 1]);
    return static_cast<char32_t>(encoding_ == Encoding::kUtf16Big ? first << 8 | second
                                                                  : second << 8 | first);
  };
  const auto is_half = [](char32_t code, char32_t first) {
    return code >= first && code < first + 0x400;
  };
  if (rest->size() < 2) return false;
  char32_t code = unit(0);
  if (is_half(code, 0xdc00)) return Damaged();
  if (is_half(code, 0xd800)) {
    if (rest->size() < 4) return false;
    const char32_t low = unit(2);
    if (!is_half(low, 0xdc00)) return Damaged();
    code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    rest->remove_prefix(2);
  }
  AppendUtf8(code, &text_);
  rest->remove_prefix(2);
  return true;
}

}  // namespace holdfast
