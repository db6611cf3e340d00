#include "base/text_lines.h"

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <iterator>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/quantity.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

using std::string_view_literals::operator""sv;

constexpr size_t kTextPieceBytes = 64 << 10;
constexpr size_t kLineEndUnitsMax = 3;  // CR CR LF, as Python's csv module writes on Windows

}  // namespace

absl::StatusOr<bool> TextLines::Next(std::string* line) {
  if (form_ != Form::kBytes) RETURN_IF_ERROR(TakeMarks());
  ASSIGN_OR_RETURN(const size_t length, FindLine());
  if (length == 0) return false;
  if (encoding_ == Encoding::kUtf8) {
    line->assign(unread().substr(0, length));
  } else {
    ASSIGN_OR_RETURN(*line, DecodeUtf16(unread().substr(0, length)));
  }
  if (line->ends_with('\n')) line->pop_back();
  if (form_ != Form::kBytes) {
    line->erase(line->find_last_not_of('\r') + 1);
    if (form_ == Form::kText && line->find('\r') != std::string::npos)
      return WrongLine("has a carriage return inside it: save the text with LF or CRLF line ends");
    if (line->ends_with('\x1a')) return WrongLine("ends with Ctrl-Z: remove that character");
  }
  if (line->size() > line_bytes_max_) return TooLong();
  begin_ += length;
  ++number_;
  return true;
}

absl::Status TextLines::ReadMore() {
  bytes_.erase(0, std::exchange(begin_, 0));
  const size_t before = bytes_.size();
  bytes_.resize(before + kTextPieceBytes);
  const absl::StatusOr<size_t> count = source_(bytes_.data() + before, kTextPieceBytes);
  bytes_.resize(before + count.value_or(0));
  at_end_ = count.ok() && *count == 0;
  return count.status();
}

absl::Status TextLines::TakeMarks() {
  static constexpr std::pair<std::string_view, Encoding> kMarks[] = {
      {"\xff\xfe\0\0"sv, Encoding::kUtf32},
      {"\0\0\xfe\xff"sv, Encoding::kUtf32},
      {"\xef\xbb\xbf", Encoding::kUtf8},
      {"\xff\xfe", Encoding::kUtf16Little},
      {"\xfe\xff", Encoding::kUtf16Big}};
  const auto may_come = [this](const auto& mark) { return mark.first.starts_with(unread()); };
  const auto is_next = [this](const auto& mark) { return unread().starts_with(mark.first); };
  while (encoding_ != Encoding::kUtf32) {
    // A pipe may stay silent after a short line, so this waits only for the rest of a mark.
    while (!at_end_ && std::ranges::any_of(kMarks, may_come)) RETURN_IF_ERROR(ReadMore());
    const auto* const mark = std::ranges::find_if(kMarks, is_next);
    if (mark == std::end(kMarks)) return absl::OkStatus();
    encoding_ = mark->second;
    begin_ += mark->first.size();
  }
  return absl::InvalidArgumentError("the text is UTF-32: save it as UTF-8");
}

absl::StatusOr<size_t> TextLines::FindLine() {
  const std::string_view lf = encoding_ == Encoding::kUtf8          ? "\n"sv
                              : encoding_ == Encoding::kUtf16Little ? "\n\0"sv
                                                                    : "\0\n"sv;
  for (size_t from = 0;;) {
    size_t at = unread().find(lf, from);
    // In UTF-16, the two bytes may belong to different units.
    while (at != std::string_view::npos && at % lf.size() != 0) at = unread().find(lf, at + 1);
    if (at != std::string_view::npos) return at + lf.size();
    if (at_end_) return unread().size();
    const size_t units = unread().size() / lf.size();
    if (units > line_bytes_max_ + kLineEndUnitsMax) return TooLong();
    from = units * lf.size();
    RETURN_IF_ERROR(ReadMore());
  }
}

absl::StatusOr<std::string> TextLines::DecodeUtf16(std::string_view bytes) const {
  const auto damaged = [this] { return WrongLine("is not valid UTF-16: save the text as UTF-8"); };
  const size_t high = encoding_ == Encoding::kUtf16Big ? 0 : 1;
  std::u16string units(bytes.size() / 2, 0);
  for (size_t i = 0; i < units.size(); ++i) {
    units[i] = static_cast<char16_t>(static_cast<uint8_t>(bytes[2 * i + high]) << 8 |
                                     static_cast<uint8_t>(bytes[2 * i + 1 - high]));
  }
  // A file without a mark that follows one in UTF-16LE would read as CJK characters, and its final
  // LF as an Indic one.
  const bool has_lost_mark = high == 1 && bytes.ends_with('\n') &&
                             bytes.find('\0') == std::string_view::npos &&
                             std::ranges::any_of(units, [](char16_t c) { return c >= 0x2e80; });
  if (bytes.size() % 2 != 0 || has_lost_mark) return damaged();
  try {
    return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    return damaged();
  }
}

absl::Status TextLines::TooLong() const {
  return WrongLine("is longer than " + SizeText(line_bytes_max_));
}

absl::Status TextLines::WrongLine(const std::string& why) const {
  return absl::InvalidArgumentError(absl::StrCat("line ", number_ + 1, " ", why));
}

}  // namespace holdfast
