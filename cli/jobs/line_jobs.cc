#include "cli/jobs/line_jobs.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "cli/jobs/job_line.h"
#include "client/enqueue_options.h"

namespace holdfast {
namespace {

// Well below the 1 MiB that proxies commonly allow for a stream. A longer line goes alone.
constexpr int kLinesPerMessageMax = 200;
constexpr size_t kLineBytesPerMessageMax = 256 << 10;

}  // namespace

LineJobs::LineJobs(TextLines::Source source, TextLines::Form form, std::string queue,
                   v1::JobSpec spec, Content content)
    : form_(form),
      queue_(std::move(queue)),
      spec_(std::move(spec)),
      content_(content),
      lines_(std::move(source), form, kInputBytesMax) {}

bool LineJobs::Next(v1::EnqueueStreamRequest* message) {
  message->set_queue(queue_);
  numbers_.clear();
  size_t bytes = 0;
  const size_t spec_bytes = spec_.ByteSizeLong();
  while (status_.ok() && message->jobs_size() < kLinesPerMessageMax &&
         bytes < kLineBytesPerMessageMax) {
    if (!std::exchange(line_waits_, false) && !ReadLine()) break;
    // With a shared key, a second job must be found before the first one is sent.
    if (!DropsAllButFirst(spec_)) bytes += spec_bytes + line_.size();
    line_waits_ = bytes > kLineBytesPerMessageMax && message->jobs_size() > 0;
    if (!line_waits_) status_ = Add(std::exchange(line_, {}), message);
  }
  return message->jobs_size() > 0;
}

bool LineJobs::ReadLine() {
  for (;; ++empty_lines_) {
    const absl::StatusOr<bool> more = lines_.Next(&line_);
    status_ = more.status();
    if (!more.ok() || !*more) return false;
    if (form_ != TextLines::Form::kText) return true;
    LookAt(line_);
    if (content_ == Content::kBody ? !line_.empty() : !absl::StripAsciiWhitespace(line_).empty()) {
      return true;
    }
  }
}

absl::Status LineJobs::Add(std::string line, v1::EnqueueStreamRequest* message) {
  if (DropsAllButFirst(spec_) && message->jobs_size() > 0) {
    message->clear_jobs();
    return absl::InvalidArgumentError(
        "one --dedup-key would turn all lines into one job; give each line its own key with "
        "--with-options");
  }
  v1::JobSpec job = spec_;
  if (content_ == Content::kBody) {
    job.set_body(std::move(line));
  } else if (const absl::Status read = ReadJobLine(line, &job); !read.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("line ", lines_.number(), ": ", read.message()));
  }
  *message->add_jobs() = std::move(job);
  numbers_.push_back(lines_.number());
  return absl::OkStatus();
}

void LineJobs::LookAt(const std::string& line) {
  if (!has_inner_mark_ && line.find("\xef\xbb\xbf") != std::string::npos) {
    has_inner_mark_ = true;
    notes_.push_back(absl::StrCat("line ", lines_.number(),
                                  " has a byte-order mark inside it, which was kept. If you joined "
                                  "files, end each with a newline"));
  }
  if (!is_text_ || content_ != Content::kBody) return;
  const bool has_nul = line.find('\0') != std::string::npos;
  is_text_ = !has_nul && IsUtf8(line);
  if (is_text_ && line.ends_with(' ') && !std::exchange(has_trailing_space_, true)) {
    notes_.push_back(absl::StrCat("line ", lines_.number(),
                                  " ends with a space. Spaces count as part of a job's body"));
  }
  if (is_text_) return;
  notes_.push_back(absl::StrCat("line ", lines_.number(),
                                has_nul ? " has NUL bytes" : " is not UTF-8",
                                ", so the bytes of this and similar lines were enqueued unchanged. "
                                "If this is text, save it as UTF-8"));
}

}  // namespace holdfast
