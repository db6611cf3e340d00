#include "queue/tables/request_share.h"

#include <string_view>
#include <variant>

#include "queue/machine_parts.h"
#include "queue/model/state_hash.h"

namespace holdfast {
namespace {

std::string_view QueueNameOfJob(JobId id, const MachineParts& machine) {
  const JobNode* node = machine.FindNamedJob(id);
  const QueueState* queue = node == nullptr ? nullptr : machine.tables.queues.FindOwner(node->job);
  return queue == nullptr ? std::string_view() : std::string_view(queue->record.name);
}

}  // namespace

uint64_t WeightOf(const Outcome& outcome) {
  const auto& items = outcome.items;
  uint64_t irregular = 0;
  for (size_t i = 2; i < items.size(); ++i) {
    const bool is_regular =
        items[i].job.value() + items[i - 2].job.value() == 2 * items[i - 1].job.value() &&
        items[i].code == items[i - 1].code && items[i].due == items[i - 1].due;
    if (!is_regular) ++irregular;
  }
  return 1 + outcome.grants.size() / 8 + irregular / 32;
}

RequestShare ShareOf(const Command& command, const MachineParts& machine) {
  const auto first_queue = [&](const auto& body) -> std::string_view {
    if constexpr (requires { body.queue; }) {
      return body.queue;
    } else if constexpr (requires { body.queues; }) {
      if (!body.queues.empty()) return body.queues.front();
    } else if constexpr (requires { body.leases; }) {
      if (!body.leases.empty()) return QueueNameOfJob(body.leases.front().job, machine);
    } else if constexpr (requires { body.held; }) {
      return QueueNameOfJob(body.held.job, machine);
    } else if constexpr (requires { body.jobs; }) {
      if (!body.jobs.empty()) return QueueNameOfJob(body.jobs.front(), machine);
    } else if constexpr (requires { body.job; }) {
      return QueueNameOfJob(body.job, machine);
    }
    return {};
  };
  RecordHash hash(13);
  hash.Add(std::visit(first_queue, command.body))
      .Add(command.body.index(), command.request.in_series() ? 1 : 0);
  // 35 bits take five bytes in a row. Shares that collide merely count together.
  const uint64_t odd = hash.Finish() >> 29 | 1;
  const bool lasts = !command.request.in_series() && command.request.lifetime > kRequestLifetimeMax;
  return RequestShare(lasts ? odd + 1 : odd);
}

}  // namespace holdfast
