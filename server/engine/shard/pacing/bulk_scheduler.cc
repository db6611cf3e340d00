#include "server/engine/shard/pacing/bulk_scheduler.h"

#include <string>
#include <utility>
#include <variant>

#include "queue/model/command.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

// The queue in whose turn the command waits. Empty: it never waits here.
std::string QueueNamedBy(const CommandBody& command) {
  return std::visit(
      [](const auto& body) -> std::string {
        if constexpr (requires { body.queue; }) {
          return std::string(body.queue);
        } else if constexpr (requires { body.follow_ups; }) {
          return body.follow_ups.empty() ? std::string() : std::string(body.follow_ups[0].queue);
        } else if constexpr (requires { body.arrivals; }) {
          return kLaneMark + std::to_string(body.from.value());
        } else {
          return {};
        }
      },
      command);
}

}  // namespace

bool BulkScheduler::Offer(Submission* submission, uint64_t after) {
  if (bulk_bytes_ == kOff) return false;
  const std::string& bytes = submission->command;
  const bool is_large = bytes.size() >= bulk_bytes_;
  const bool is_kick = bytes.starts_with(static_cast<char>(CommandKind::kKick));
  if (empty() && !is_large && !is_kick) return false;
  // Submission::queue is only a hint: a command that is retried has none.
  DecodedCommand decoded;
  if (!DecodeCommand(bytes, &decoded).ok()) return false;
  const std::string queue = QueueNamedBy(decoded.command.body);
  const bool is_bulk = is_large || TakesAsKick(decoded.command.body, bulk_bytes_);
  if (queue.empty() || (!is_bulk && !queues_.contains(queue))) return false;
  std::deque<Item>& items = queues_[queue];
  if (items.empty()) turns_.push_back(queue);
  items.push_back({.submission = std::move(*submission), .is_bulk = is_bulk, .after = after});
  return true;
}

Submission BulkScheduler::Pop() {
  const auto queue = queues_.find(turns_.front());
  Submission submission = std::move(queue->second.front().submission);
  queue->second.pop_front();
  turns_.pop_front();
  if (queue->second.empty()) {
    queues_.erase(queue);
  } else {
    turns_.push_back(queue->first);
  }
  return submission;
}

}  // namespace holdfast
