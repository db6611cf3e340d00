// Says which lines of `holdfast enqueue --lines` did not become jobs, so that the user can send
// those again. Neighboring lines with the same fate share one sentence.
//
// Bounds: the line numbers of the messages in flight. Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_JOBS_MISSING_LINES_H_
#define HOLDFAST_CLI_JOBS_MISSING_LINES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "proto/holdfast/v1/enqueue.pb.h"

namespace holdfast {

class MissingLines {
 public:
  explicit MissingLines(std::function<void(const std::string&)> say) : say_(std::move(say)) {}

  // The next message has the jobs of these lines. The first message has the sequence 1.
  // REQUIRES: `numbers` is not empty.
  void Sent(const std::vector<uint64_t>& numbers);
  // REQUIRES: answers come in the order of the messages, as they do for one queue.
  void Answered(const v1::EnqueueAcknowledgement& answer);
  // Says the rest. `status`: how the whole enqueue ended.
  void Finish(const absl::Status& status);

 private:
  enum class Fate : uint8_t { kEnqueued, kRefused, kUnknown };

  void Note(uint64_t line, Fate fate);

  const std::function<void(const std::string&)> say_;
  std::map<uint64_t, std::vector<uint64_t>> in_flight_;  // by sequence
  uint64_t sequence_ = 0;
  // The lines from first_ to last_ share fate_, and have not been reported yet.
  Fate fate_ = Fate::kEnqueued;
  uint64_t first_ = 0;
  uint64_t last_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_MISSING_LINES_H_
