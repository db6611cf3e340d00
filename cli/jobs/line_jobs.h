// The lines of a text as messages that enqueue them, a job for each.
//
// The same text gives the same jobs in each encoding of base/text_lines.h. An empty line gives
// none. As bytes every line counts as it is, an empty one too.
//
// Bounds: a message, and one line. Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_JOBS_LINE_JOBS_H_
#define HOLDFAST_CLI_JOBS_LINE_JOBS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/text_lines.h"
#include "proto/holdfast/v1/enqueue.pb.h"

namespace holdfast {

// The largest body that any server takes.
inline constexpr size_t kInputBytesMax = 64 << 20;

class LineJobs {
 public:
  enum class Content : uint8_t { kBody, kBodyAndOptions };  // of a line; see job_line.h

  // Each job is like `spec`, apart from what its line says. If DropsAllButFirst(spec), a text with
  // more than one job gives an error and no message.
  LineJobs(TextLines::Source source, TextLines::Form form, std::string queue, v1::JobSpec spec,
           Content content = Content::kBody);

  // Fills in the next message. False: there are no more, and status() says whether the text was
  // read to its end. The lines before an error have been given.
  bool Next(v1::EnqueueStreamRequest* message);
  const absl::Status& status() const { return status_; }

  // The line number of each job in the latest message.
  const std::vector<uint64_t>& numbers() const { return numbers_; }
  uint64_t empty_lines() const { return empty_lines_; }  // left out
  // What the user should know of the text, a sentence each. At most three.
  const std::vector<std::string>& notes() const { return notes_; }

 private:
  // Reads the next line that gives a job into line_. False: there is none.
  bool ReadLine();
  absl::Status Add(std::string line, v1::EnqueueStreamRequest* message);
  void LookAt(const std::string& line);

  const TextLines::Form form_;
  const std::string queue_;
  const v1::JobSpec spec_;
  const Content content_;
  TextLines lines_;
  std::string line_;
  bool line_waits_ = false;  // line_ did not fit into the last message
  std::vector<uint64_t> numbers_;
  absl::Status status_;
  uint64_t empty_lines_ = 0;
  bool is_text_ = true;  // so far
  bool has_inner_mark_ = false;
  bool has_trailing_space_ = false;
  std::vector<std::string> notes_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_LINE_JOBS_H_
