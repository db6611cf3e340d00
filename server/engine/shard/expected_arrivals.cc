#include "server/engine/shard/expected_arrivals.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

// For a larger transfer, one sync matters less than decoding it twice.
constexpr size_t kExpectedTransferBytesMax = 8 << 10;

// Empty: none.
std::string_view QueueReadiedBy(const Machine& machine, const Arrival& arrival) {
  if (arrival.parent == JobId()) {
    const AddressedJob& job = arrival.job;
    const bool waits = job.spec.buried || job.spec.delay != LogDuration();
    return waits || job.role == JobRole::kCancel ? std::string_view() : job.queue;
  }
  const Job* const parent = machine.FindHotJob(arrival.parent);
  if (parent == nullptr || !machine.IsAlive(*parent) || !IsSuspended(*parent) ||
      (parent->kin.open_children != 1 && RowsUntilWake(*parent) != 1)) {
    return {};
  }
  return machine.FindQueue(parent->queue)->name;
}

}  // namespace

void ExpectArrivals(const Machine& machine, Submission* submission) {
  const std::string& command = submission->command;
  if (!command.starts_with(static_cast<char>(CommandKind::kDeliver)) ||
      command.size() > kExpectedTransferBytesMax) {
    return;
  }
  DecodedCommand decoded;
  if (!DecodeCommand(command, &decoded).ok()) return;
  std::string_view first;
  uint32_t jobs = 0;
  for (const Arrival& arrival : std::get<DeliverCommand>(decoded.command.body).arrivals) {
    const std::string_view queue = QueueReadiedBy(machine, arrival);
    if (first.empty()) first = queue;
    if (!queue.empty() && queue == first) ++jobs;
  }
  if (jobs == 0) return;
  submission->queue = std::string(first);
  submission->jobs = jobs;
}

}  // namespace holdfast
