// Pieces of the messages and commands of causes.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_WAIT_WORDS_H_
#define HOLDFAST_SERVER_SERVICES_WHY_WAIT_WORDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"

namespace holdfast {

// "1 job", "2 jobs".
inline std::string CountOf(uint64_t count, std::string_view thing) {
  return absl::StrCat(count, " ", std::string(thing), count == 1 ? "" : "s");
}

// At least one of `failed_requests` and `missed_jobs` is set.
struct FailingSubscriberWords {
  std::string failed_requests = {};  // such as "its last 3"
  uint64_t missed_jobs = 0;
  bool is_estimate = false;  // of missed_jobs
  std::string reason = {};
};

// The rest of a sentence that begins with the subscriber: " has failed its last 3 requests".
inline std::string FailingSubscriberText(const FailingSubscriberWords& words) {
  std::string text = " has";
  if (!words.failed_requests.empty()) {
    absl::StrAppend(&text, " failed ", words.failed_requests, " requests",
                    words.missed_jobs > 0 ? ", and" : "");
  }
  if (words.missed_jobs > 0) {
    absl::StrAppend(&text, " missed ", words.is_estimate ? "about " : "",
                    CountOf(words.missed_jobs, "job"),
                    " that other subscribers have yet to receive");
  }
  if (!words.reason.empty()) absl::StrAppend(&text, " (", words.reason, ")");
  return text;
}

inline std::string SetOptionCommand(const std::string& queue, const std::string& flags) {
  return absl::StrCat("holdfast queue set ", ShellWord(queue), " ", flags);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_WAIT_WORDS_H_
