#include "cli/jobs/missing_lines.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace holdfast {

void MissingLines::Sent(const std::vector<uint64_t>& numbers) { in_flight_[++sequence_] = numbers; }

void MissingLines::Answered(const v1::EnqueueAcknowledgement& answer) {
  const auto message = in_flight_.extract(answer.sequence());
  if (message.empty()) return;
  int index = 0;
  for (const uint64_t line : message.mapped()) {
    const bool accepted = index < answer.results_size() && !answer.results(index).has_error();
    Note(line, accepted ? Fate::kEnqueued : Fate::kRefused);
    // The server names a job by its place in the message, which the user never sees.
    if (absl::StartsWith(answer.error().message(), absl::StrCat("jobs[", index, "]"))) {
      say_(absl::StrCat("the server refused a batch because of line ", line));
    }
    ++index;
  }
}

void MissingLines::Finish(const absl::Status& status) {
  for (const auto& [sequence, numbers] : std::exchange(in_flight_, {})) {
    for (const uint64_t line : numbers) Note(line, Fate::kUnknown);
  }
  Note(last_, Fate::kEnqueued);
  if (!status.ok() && last_ > 0) say_(absl::StrCat("nothing after line ", last_, " was enqueued"));
}

void MissingLines::Note(uint64_t line, Fate fate) {
  if (fate != fate_) {
    if (fate_ != Fate::kEnqueued) {
      say_(absl::StrCat(fate_ == Fate::kRefused ? "not enqueued: " : "perhaps enqueued: ",
                        first_ == last_ ? "line " : absl::StrCat("lines ", first_, " to "), last_));
    }
    fate_ = fate;
    first_ = line;
  }
  last_ = line;
}

}  // namespace holdfast
