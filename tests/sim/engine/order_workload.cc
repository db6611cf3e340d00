#include "tests/sim/engine/order_workload.h"

#include <iterator>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"

namespace holdfast::sim {
namespace {

constexpr char kOrderedQueue[] = "ordered";
constexpr SimTime kBurstsWithin{250'000};
constexpr SimTime kMessagesWithin{6'000};
constexpr uint64_t kBurstMessagesMax = 12;
// Large enough for the bulk scheduler and for parts, at the sizes that simulated shards use.
constexpr uint64_t kOrderedBodyBytesMax = 1500;

}  // namespace

OrderWorkload::OrderWorkload(uint64_t seed, PatientClient::Surroundings around)
    : random_(seed), around_(std::move(around)) {
  BeginBurst();
}

SimTime OrderWorkload::Draw(SimTime longest) {
  return SimTime(random_.Between(1, static_cast<uint64_t>(longest.count())));
}

void OrderWorkload::BeginBurst() {
  around_.timeline->After(Draw(kBurstsWithin), [this] {
    const auto node = static_cast<Slot>(random_.Below(around_.setup->nodes));
    SendBurst(node, random_.Between(2, kBurstMessagesMax));
  });
}

void OrderWorkload::SendBurst(Slot node, uint64_t left) {
  if (finishing_) return;
  if (left == 0) return BeginBurst();
  Send(node);
  around_.timeline->After(Draw(kMessagesWithin), [this, node, left] { SendBurst(node, left - 1); });
}

void OrderWorkload::Send(Slot node) {
  Engine* const engine = around_.engine_at(node);
  if (engine == nullptr) return;
  RequestIdentity request;
  if (random_.Chance(1, 2)) request.digest_low = random_.Next();
  const std::string body(random_.Chance(1, 8) ? random_.Below(kOrderedBodyBytesMax) : 0, 'x');
  PayloadView payload;
  payload.body = body;
  EnqueueEncoder command(request, kOrderedQueue, body.size());
  command.Add(JobSpec(), payload);
  engine->Enqueue(
      kOrderedQueue, std::move(command),
      [this, node, message = ++messages_](const ExecuteResult& result) {
        if (!result.status.ok() || result.outcome.items.empty()) return;
        const ItemOutcome& item = result.outcome.items[0];
        if (item.code == OutcomeCode::kOk) CheckOrder(node, message, item.job);
      },
      kNoClient);
}

void OrderWorkload::CheckOrder(Slot node, uint64_t message, JobId job) {
  std::map<uint64_t, JobId>& jobs = acknowledged_[node];
  const auto expect_before = [&](auto earlier, auto later) {
    if (earlier->second < later->second) return;
    around_.checker->Fail("a stream keeps its order",
                          absl::StrCat("at node ", node, ", message ", earlier->first,
                                       " became job ", earlier->second.value(), ", but message ",
                                       later->first, " became job ", later->second.value()));
  };
  const auto it = jobs.emplace(message, job).first;
  if (it != jobs.begin()) expect_before(std::prev(it), it);
  if (std::next(it) != jobs.end()) expect_before(it, std::next(it));
}

}  // namespace holdfast::sim
