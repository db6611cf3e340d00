// The lines of a text in UTF-8, or in UTF-16 with a byte-order mark.
//
// The lines come as UTF-8, without the mark. A line ends with LF, CRs before it are dropped, and
// the last line needs no end. Bytes that are not UTF-8 stay as they are.
//
// Files may be joined, as with cat: a mark at the start of any line gives the encoding from there
// on. A mark inside a line stays.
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
    kText,         // as above
    kTextWithCrs,  // likewise, but a CR inside a line stays, and is no error
    kBytes,        // LF ends a line, and every other byte belongs to it
  };
  // A line longer than `line_bytes_max` is an error.
  TextLines(Source source, Form form, size_t line_bytes_max)
      : source_(std::move(source)), form_(form), line_bytes_max_(line_bytes_max) {}

  // The next line without its end; false: there are no more. Errors: those of the source;
  // INVALID_ARGUMENT, naming the line, if it is too long, is damaged UTF-16 or UTF-32, has a CR
  // inside it, or ends with Ctrl-Z. The lines before it come first.
  absl::StatusOr<bool> Next(std::string* line);

  // Of the line that came last, from 1.
  uint64_t number() const { return number_; }

 private:
  enum class Encoding : uint8_t { kUtf8, kUtf16Little, kUtf16Big, kUtf32 };

  std::string_view unread() const { return std::string_view(bytes_).substr(begin_); }
  // Adds to unread(), or sets at_end_.
  absl::Status ReadMore();
  absl::Status TakeMarks();
  // The length of the next line in unread(), with its LF if it has one. 0: there is no line.
  absl::StatusOr<size_t> FindLine();
  absl::StatusOr<std::string> DecodeUtf16(std::string_view bytes) const;
  absl::Status TooLong() const;
  absl::Status WrongLine(const std::string& why) const;

  const Source source_;
  const Form form_;
  const size_t line_bytes_max_;
  Encoding encoding_ = Encoding::kUtf8;
  std::string bytes_;  // from the source
  size_t begin_ = 0;
  bool at_end_ = false;
  uint64_t number_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_TEXT_LINES_H_
