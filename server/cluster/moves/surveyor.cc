#include "server/cluster/moves/surveyor.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace holdfast {
namespace {

constexpr int64_t kPlacementSurveyMicros = 1'000'000;

}  // namespace

void Surveyor::Ask(Done done) {
  waiting_.push_back(std::move(done));
  if (served_.empty()) Begin();
}

void Surveyor::Begin() {
  served_ = std::exchange(waiting_, {});
  answered_.clear();
  const auto on_answer = [this, number = number_](NodeId node) {
    if (number != number_) return;
    answered_.insert(node);
    --unanswered_;
    OnFetched();
  };
  unanswered_ = 1 + parts_.pinger->AskForReports(on_answer);
  parts_.replicas->Look([this, on_answer] { on_answer(parts_.self); });
  parts_.loop->RunAt(parts_.loop->MonotonicMicros() + kPlacementSurveyMicros,
                     [this, number = number_] {
                       if (number == number_) Finish();
                     });
}

void Surveyor::OnFetched() {
  if (!served_.empty() && unanswered_ == 0 && !parts_.exchange->IsBehind()) Finish();
}

void Surveyor::Stop() {
  std::ranges::move(std::exchange(waiting_, {}), std::back_inserter(served_));
  Finish();
}

void Surveyor::Finish() {
  ++number_;
  ClusterFacts facts = parts_.pinger->Facts();
  for (auto& [node, of_node] : facts) {
    if (answered_.contains(node)) continue;
    of_node.replicas.clear();
    of_node.replicas_version = 0;
  }
  for (Done& done : std::exchange(served_, {})) std::move(done)(facts);
  if (served_.empty() && !waiting_.empty()) Begin();
}

}  // namespace holdfast
