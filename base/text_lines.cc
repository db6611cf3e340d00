#include "base/text_lines.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

constexpr size_t kTextPieceBytes = 64 << 10;
constexpr size_t kMarkBytesMax = 4;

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
    if (pending > line_bytes_max_ + 1) return TooLong();
    RETURN_IF_ERROR(ReadMore());  // moves what is pending to the front
    looked_at = pending;
  }
  if (begin_ == text_.size()) return false;
  if (end == std::string::npos && number_ == 0 && form_ == Form::kText) {
    end = text_.find('\r', begin_);
    if (end < text_.size() - 1) end_ = '\r';
  }
  if (end == std::string::npos) end = text_.size();
  line->assign(text_, begin_, end - begin_);
  if (form_ == Form::kText && line->ends_with('\r')) line->pop_back();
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
  if (encoding_ == Encoding::kUnknown) {
    if (undecoded_.size() < kMarkBytesMax && !at_end_) return absl::OkStatus();
    RETURN_IF_ERROR(FindEncoding());
  }
  damage_ = Decode();
  return absl::OkStatus();
}

absl::Status TextLines::FindEncoding() {
  using std::string_view_literals::operator""sv;
  const std::string_view bytes = undecoded_;
  size_t mark = 0;
  encoding_ = Encoding::kUtf8;
  if (form_ == Form::kBytes) return absl::OkStatus();
  if (bytes.starts_with("\xff\xfe\0\0"sv) || bytes.starts_with("\0\0\xfe\xff"sv)) {
    return absl::InvalidArgumentError("the text is UTF-32: save it as UTF-8");
  }
  if (bytes.starts_with("\xef\xbb\xbf")) {
    mark = 3;
  } else if (bytes.starts_with("\xff\xfe")) {
    encoding_ = Encoding::kUtf16Little;
    mark = 2;
  } else if (bytes.starts_with("\xfe\xff")) {
    encoding_ = Encoding::kUtf16Big;
    mark = 2;
  }
  undecoded_.erase(0, mark);
  return absl::OkStatus();
}

absl::Status TextLines::Decode() {
  if (encoding_ == Encoding::kUtf8) {
    text_.append(undecoded_);
    undecoded_.clear();
    return absl::OkStatus();
  }
  const auto unit = [this](size_t at) {
    const auto first = static_cast<unsigned char>(undecoded_[at]);
    const auto second = static_cast<unsigned char>(undecoded_[at + 1]);
    return static_cast<char32_t>(encoding_ == Encoding::kUtf16Big ? first << 8 | second
                                                                  : second << 8 | first);
  };
  const auto is_half = [](char32_t code, char32_t first) {
    return code >= first && code < first + 0x400;
  };
  size_t at = 0;
  while (at + 2 <= undecoded_.size()) {
    char32_t code = unit(at);
    if (is_half(code, 0xd800)) {
      if (at + 4 > undecoded_.size()) break;
      const char32_t low = unit(at + 2);
      if (!is_half(low, 0xdc00)) return Damaged();
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
      at += 2;
    } else if (is_half(code, 0xdc00)) {
      return Damaged();
    }
    AppendUtf8(code, &text_);
    at += 2;
  }
  undecoded_.erase(0, at);
  return at_end_ && !undecoded_.empty() ? Damaged() : absl::OkStatus();
}

}  // namespace holdfast
