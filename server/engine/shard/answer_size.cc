#include "server/engine/shard/answer_size.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <numeric>
#include <string>
#include <variant>
#include <vector>

#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

template <class Reserve>
uint32_t JobsLikelyToFit(const Machine& machine, const Reserve& reserve) {
  uint64_t jobs = reserve.max;
  for (const auto& name : reserve.queues) {
    const QueueRecord* const queue = machine.FindQueue(name);
    if (queue == nullptr || queue->bytes <= kReserveBytesMax) continue;
    const uint64_t live =
        std::accumulate(std::begin(queue->counts), std::end(queue->counts), uint64_t{0});
    if (live == 0) continue;
    jobs = std::min(jobs, std::max<uint64_t>(kReserveBytesMax * live / queue->bytes, 1));
  }
  return static_cast<uint32_t>(jobs);
}

}  // namespace

void LimitReserve(const Machine& machine, ReserveRequest* request) {
  request->max = JobsLikelyToFit(machine, *request);
}

void LimitReserve(const Machine& machine, std::string* command) {
  if (command->empty() || (*command)[0] != static_cast<char>(CommandKind::kReserve)) return;
  DecodedCommand decoded;
  if (!DecodeCommand(*command, &decoded).ok()) return;
  auto& reserve = std::get<ReserveCommand>(decoded.command.body);
  const uint32_t jobs = JobsLikelyToFit(machine, reserve);
  if (jobs == reserve.max) return;
  reserve.max = jobs;
  *command = EncodeCommand(decoded.command);
}

std::vector<Grant> TakeSurplusGrants(ExecuteResult* result) {
  std::vector<Grant>& grants = result->outcome.grants;
  ReserveBudget budget;
  size_t fit = 0;
  while (fit < grants.size() && budget.Take(grants[fit].job.payload_size_bytes)) ++fit;
  std::vector<Grant> surplus(grants.begin() + static_cast<std::ptrdiff_t>(fit), grants.end());
  grants.resize(fit);
  result->payloads.resize(fit);
  return surplus;
}

}  // namespace holdfast
