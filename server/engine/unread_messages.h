// Reads a job's steps, and puts the messages that its worker has named as unread into the Complete
// that ends its run. A restart keeps them all. A job that is done passes those that were sent with
// or_enqueue on to a successor (queue/model/workflow.h).
//
// Bounds: keeps the unread messages, and the ids of the others.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_UNREAD_MESSAGES_H_
#define HOLDFAST_SERVER_ENGINE_UNREAD_MESSAGES_H_

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "queue/model/command.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {

class UnreadMessages {
 public:
  // `rows`: ascending, and below `seen_steps`.
  UnreadMessages(std::vector<uint32_t> rows, uint32_t seen_steps);

  // Takes the job's next encoded step, beginning with its first. DataLoss: it is malformed.
  absl::Status Add(std::string_view step);

  // Call it once, after the last step. The command then points into this object. It stays stale if
  // its worker has missed a row other than a message. InvalidArgument: a named row is no message.
  absl::Status Fill(CompleteCommand* command);

 private:
  void AddMessage(const StepView& message, std::string_view step);
  void FillSuccessor(CompleteCommand* command);
  std::string_view Keep(const StepView& step);

  const std::vector<uint32_t> named_;
  const uint32_t seen_steps_;
  uint32_t rows_ = 0;
  size_t found_ = 0;  // of the named rows
  bool has_missed_row_ = false;
  bool has_received_ = false;
  std::set<std::string, std::less<>> ids_;
  std::vector<std::string> received_ids_;  // the oldest first
  std::vector<std::string> unread_;
  std::string last_job_;  // stands in for an or_enqueue that its message had no room for
  std::deque<std::string> parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_UNREAD_MESSAGES_H_
