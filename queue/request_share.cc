#include "queue/request_share.h"

#include <string_view>
#include <variant>

#include "queue/state_hash.h"
#include "queue/tables.h"

namespace holdfast {
namespace {

std::string_view QueueNameOfJob(JobId id, const Tables& tables) {
  const JobNode* node = tables.jobs.Find(id);
  const QueueState* queue = node == nullptr ? nullptr : tables.queues.FindOwner(node->job);
  return queue == nullptr ? std::string_view() : std::string_view(queue->record.name);
}

}  // namespace

RequestShare ShareOf(const CommandBody& command, const Tables& tables) {
  const auto first_queue = [&](const auto& body) -> std::string_view {
    if constexpr (requires { body.queue; }) {
      return body.queue;
    } else if constexpr (requires { body.queues; }) {
      if (!body.queues.empty()) return body.queues.front();
    } else if constexpr (requires { body.leases; }) {
      if (!body.leases.empty()) return QueueNameOfJob(body.leases.front().job, tables);
    } else if constexpr (requires { body.jobs; }) {
      if (!body.jobs.empty()) return QueueNameOfJob(body.jobs.front(), tables);
    } else if constexpr (requires { body.job; }) {
      return QueueNameOfJob(body.job, tables);
    }
    return {};
  };
  RecordHash hash(13);
  hash.Add(std::visit(first_queue, command)).Add(command.index(), 0);
  // 35 bits take five bytes in a row. Shares that collide merely count together.
  return RequestShare(hash.Finish() >> 29 | 1);
}

}  // namespace holdfast
