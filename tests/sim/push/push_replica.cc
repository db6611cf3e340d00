#include "tests/sim/push/push_replica.h"

#include "absl/strings/str_cat.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {
namespace {

// Enough for the pause after a call that failed.
constexpr int kRoundsToLogSuccess = 3;
constexpr LogDuration kRoundAtLeast = LogDuration::Millis(50);

}  // namespace

PushReplica::PushReplica(EngineNode* node, ShardId shard, const Parts& parts)
    : node_(node),
      host_(node->at(shard).shard().works()),
      parts_(parts),
      engine_(&node->engine()),
      pusher_(host_, &engine_, this) {
  host_->Add(this);
  pusher_.Start();
}

void PushReplica::BeginReign() {
  reign_ = parts_.judge->NewReign();
  successes_.clear();
}

void PushReplica::Send(PushAttempt attempt, PushAnswered done) {
  parts_.pauses->OnRequest(attempt, host_->machine().now());
  PushTry* request = nullptr;
  PushReply reply = {SimTime(100), {.text = "no connection left", .is_unsent = true}};
  if (!parts_.receivers->RunsOutOfConnections()) {
    request = parts_.judge->OnRequest(attempt, reign_, host_->Now());
  }
  if (request != nullptr) {
    TraceRequest(*request, "pushes");
    reply = attempt.queue == ObstacleTrial::kQueue ? parts_.obstacles->Receive(attempt)
                                                   : parts_.receivers->Receive(request);
  }
  const uint64_t number = ++requests_;
  in_flight_[number] = std::move(done);
  node_->Later(reply.after, [this, number, request, answer = reply.answer] {
    node_->loop().Post([this, number, request, answer] { Answer(number, request, answer); });
  });
}

void PushReplica::Answer(uint64_t number, PushTry* request, const PushAnswer& answer) {
  PushAnswered done = std::move(in_flight_.at(number));
  in_flight_.erase(number);
  if (request == nullptr) return std::move(done)(answer);
  TraceRequest(*request, absl::StrCat("hears ", answer.status_code, " for"));
  parts_.judge->OnAnswer(request, answer);
  if (request->is_success() && request->reign == reign_) {
    successes_.push_back({.request = request, .round_began = host_->Now()});
  }
  std::move(done)(answer);
  node_->loop().Post([this, request] { parts_.judge->OnAnswerRead(*request); });
}

void PushReplica::OnApplied() {
  for (Success& success : successes_) {
    if (engine_.HasCallFor(success.request->job.id)) {
      success = {.request = success.request, .round_began = host_->Now()};
    }
    if (host_->machine().now() < success.round_began + kRoundAtLeast) continue;
    success.round_began = host_->Now();
    if (++success.rounds == kRoundsToLogSuccess) parts_.judge->ExpectLogged(*success.request);
  }
  std::erase_if(successes_, [](const Success& one) { return one.rounds == kRoundsToLogSuccess; });
}

void PushReplica::TraceRequest(const PushTry& request, const std::string& what) const {
  if (!parts_.trace->on()) return;
  parts_.trace->Line(absl::StrCat("node ", node_->slot(), " ", what, " job ",
                                  request.job.id.value(), " with token ", request.job.token.value(),
                                  " at ", request.subscriber));
}

}  // namespace holdfast::sim
