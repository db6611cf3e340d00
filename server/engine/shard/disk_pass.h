// Which commands add jobs although their shard's disks are nearly full: those that move work on
// without needing more room. None does once this node's reserve is used up.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_DISK_PASS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_DISK_PASS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>

#include "base/mutant.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/exchange.h"
#include "server/engine/shard/pacing/enqueue_gate.h"

namespace holdfast {

enum class DiskPass : uint8_t {
  kNo,
  kYes,     // a transfer from a shard that is nearly full too, and so gains what the target loses
  kIfFits,  // an exchange: see FitsOnFullDisk
};

// A workflow cannot go on without its results, so those of this size pass.
inline constexpr size_t kShortStepBytesMax = 4 << 10;
// True of values of steps that wait for room, as new jobs do.
inline bool AddsLongSteps(const CommandBody& body) {
  const auto* const complete = std::get_if<CompleteCommand>(&body);
  constexpr size_t kNameAndFramingBytes = 256;
  return complete != nullptr &&
         BytesOfValues(complete->steps) > kShortStepBytesMax + kNameAndFramingBytes;
}
// Also true of long messages. Short ones let a workflow go on, so they may use the reserve.
inline bool StepsNeedRoom(const CommandBody& body, const EnqueueGate& gate) {
  const auto* const send = std::get_if<SendCommand>(&body);
  if (send == nullptr) {
    // A restart drops more than it adds, as a rule. So does a job with a successor.
    const auto* const complete = std::get_if<CompleteCommand>(&body);
    if (complete != nullptr && complete->successor.has_value()) return !gate.HasReserveLeft();
    return AddsLongSteps(body) &&
           !(IsRestart(std::get<CompleteCommand>(body)) && gate.HasReserveLeft());
  }
  constexpr size_t kNamesAndFramingBytes = 512;
  return send->step.size() > kShortStepBytesMax + kNamesAndFramingBytes || !gate.HasReserveLeft();
}

// REQUIRES: the gate is closed for the command's shard.
inline DiskPass DiskPassOf(const CommandBody& body, const EnqueueGate& gate) {
  if (!gate.HasReserveLeft()) return DiskPass::kNo;
  if (const auto* const deliver = std::get_if<DeliverCommand>(&body)) {
    const bool stays =
        gate.CheckStartedWork(deliver->from).ok() || MutantIs(Mutant::kFullDiskStopsDeliveries);
    return stays ? DiskPass::kNo : DiskPass::kYes;
  }
  const bool may_fit = ExchangeOf(body).has_value() && !MutantIs(Mutant::kFullDiskStopsPipeline);
  return may_fit ? DiskPass::kIfFits : DiskPass::kNo;
}

// Whether the follow-up is at most 1 KiB larger than the job that it replaces.
inline bool FitsOnFullDisk(const CommandBody& body, const Job& replaced) {
  constexpr uint64_t kGrowthBytesMax = 1 << 10;
  const std::optional<Exchange> exchange = ExchangeOf(body);
  return exchange.has_value() &&
         exchange->payload_bytes <= replaced.payload_size_bytes + kGrowthBytesMax;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_DISK_PASS_H_
