#include "tests/sim/pipelines/turn_probe.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "tests/sim/pipelines/pipeline_plan.h"

namespace holdfast::sim {
namespace {

constexpr uint32_t kProbedTurns = 4;
constexpr uint64_t kFirstProbeBody = 90'000;

}  // namespace

void TurnProbe::Start() {
  ++rounds_;
  grants_.clear();
  queues_.clear();
  for (const char* const stem : {"older", "newer"}) {
    queues_.push_back(absl::StrCat(stem, rounds_, "-", client_->random().Below(100)));
  }
  Fill(0);
}

void TurnProbe::Fill(size_t queue) {
  if (queue == queues_.size()) return Take(client_->random().Chance(1, 2) ? 1 : kProbedTurns);
  EnqueueEncoder command(client_->NewRequest(), queues_[queue], 0);
  for (uint32_t i = 0; i < kProbedTurns; ++i) {
    const uint64_t number = kFirstProbeBody + (2 * rounds_ + queue) * kProbedTurns + i;
    const std::string body = PipelineBody{.number = number}.Text();
    JobSpec spec;
    PayloadView payload;
    payload.body = body;
    if (queue == 0) payload.group = spec.group = "tenant";
    command.Add(spec, payload);
  }
  client_->Enqueue(queues_[queue], command, [this, queue](const Outcome&) { Fill(queue + 1); });
}

void TurnProbe::Take(uint32_t max) {
  ReserveRequest request;
  request.queues = queues_;
  request.max = max;
  request.lease = PatientClient::kLongLease;
  // With a request id, the reserve waits for the offers of all shards.
  request.request = client_->NewRequest();
  client_->TryCall(
      [&request](Engine* engine, ExecuteDone done) { engine->Reserve(request, std::move(done)); },
      SimTime(0),
      [this, max](const ExecuteResult& result) {
        // A reserve that has failed may have used a turn.
        if (!result.status.ok()) return Start();
        const std::vector<Grant>& grants = result.outcome.grants;
        grants_.insert(grants_.end(), grants.begin(), grants.end());
        if (grants.size() == max && grants_.size() < kProbedTurns) return Take(max);
        const auto older = std::ranges::count(grants_, queues_.front(), &Grant::queue);
        client_->Expect(
            grants_.size() == kProbedTurns && older == kProbedTurns / 2, "queues take turns",
            absl::StrCat(older, " of ", grants_.size(), " jobs come from ", queues_.front()));
        finished_ = true;
      });
}

}  // namespace holdfast::sim
