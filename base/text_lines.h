// The lines of a text, however it was saved.
//
// Editors and systems save the same text in many ways. Here a byte-order mark is no part of the
// text, UTF-16 (which is known by its mark) becomes UTF-8, a line ends with LF or CRLF, and the
// last one needs no end. A text without any LF that has CRs is an old Mac's: they end its lines.
// Windows programs may write several CRs before the LF, and `copy` adds a last line with Ctrl-Z.
// Both are dropped.
//
// Files may be joined, as with cat: a mark at the start of any line is dropped too, and gives the
// encoding from there on. A mark inside a line stays.
//
// Bytes that are not UTF-8 stay as they are: old code pages cannot be told apart.
//
// Bounds: one line, and 64 KiB. Thread-safety: thread-compatible.

#ifndef HOLDFAST_BASE_TEXT_LINES_H_
#define HOLDFAST_BASE_TEXT_LINES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace holdfast {

class TextLines {
 public:
  // Writes up to `size` bytes to `to` and says how many; 0: there are no more.
  using Source = std::function<absl::StatusOr<size_t>(char* to, size_t size)>;
  enum class Form : uint8_t {
    kText,   // as above
    kBytes,  // LF ends a line, and every other byte belongs to it
  };
  // A line longer than `line_bytes_max` is an error.
  TextLines(Source source, Form form, size_t line_bytes_max)
      : source_(std::move(source)), form_(form), line_bytes_max_(line_bytes_max) {}

  // The next line without its end; false: there are no more. Errors: those of the source;
  // INVALID_ARGUMENT, naming the line, if it is too long, damaged UTF-16, or UTF-32. The
  // lines before it come first.
  absl::StatusOr<bool> Next(std::string* line);

  // Of the line that came last, from 1.
  uint64_t number() const { return number_; }
  // Whether CRs alone end the lines, as was found with the first one.
  bool has_mac_ends() const { return end_ == '\r'; }

 private:
  enum class Encoding : uint8_t { kUtf8, kUtf16Little, kUtf16Big, kUtf32 };

  // Adds to text_, or sets at_end_.
  absl::Status ReadMore();
  absl::Status Decode();
  // These take bytes from the front of `rest`. False: they need more of them first.
  bool DropMarks(std::string_view* rest);
  absl::StatusOr<bool> DecodeUtf16(std::string_view* rest);
  absl::Status TooLong() const;
  absl::Status Damaged() const;

  const Source source_;
  const Form form_;
  const size_t line_bytes_max_;
  Encoding encoding_ = Encoding::kUtf8;
  std::string undecoded_;
  std::string text_;  // decoded; from begin_ on not yet given
  size_t begin_ = 0;
  bool at_end_ = false;
  absl::Status damage_;  // found behind text_
  char end_ = '\n';
  uint64_t number_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_TEXT_LINES_H_
