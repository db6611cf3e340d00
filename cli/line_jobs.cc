#include "cli/line_jobs.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "cli/job_line.h"
#include "client/enqueue_options.h"

namespace holdfast {
namespace {

// Of a message.
constexpr int kJobsMax = 200;
constexpr size_t kBytesMax = 1 << 20;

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
  std::string line;
  while (status_.ok() && message->jobs_size() < kJobsMax && bytes < kBytesMax) {
    const absl::StatusOr<bool> more = lines_.Next(&line);
    status_ = more.status();
    if (!more.ok() || !*more) break;
    if (form_ == TextLines::Form::kText) {
      LookAt(line);
      if (content_ == Content::kBody ? line.empty() : absl::StripAsciiWhitespace(line).empty()) {
        ++empty_lines_;
        continue;
      }
    }
    // With a shared key, a second job must be found before the first one is sent.
    if (!DropsAllButFirst(spec_)) bytes += line.size();
    status_ = Add(std::exchange(line, {}), message);
  }
  return message->jobs_size() > 0;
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
  if (lines_.number() == 1 && lines_.has_mac_ends()) {
    notes_.push_back("the lines end with carriage returns only, as on an old Mac");
  }
  if (!is_text_ || content_ != Content::kBody) return;
  const bool has_nul = line.find('\0') != std::string::npos;
  is_text_ = !has_nul && IsUtf8(line);
  if (is_text_) return;
  notes_.push_back(absl::StrCat("line ", lines_.number(),
                                has_nul ? " has NUL bytes" : " is not UTF-8",
                                ", so the bytes of this and similar lines were enqueued unchanged. "
                                "If this is text, save it as UTF-8"));
}

}  // namespace holdfast
