#include "tests/sim/scale/calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast::sim::scale {

uint64_t Calls::Begin(Call call) {
  call.began = cluster_->world().now();
  cluster_->world().Trace("  call ", numbers_ + 1, ": ", call.what, " at node ", call.node.value());
  calls_.emplace(++numbers_, std::move(call));
  return numbers_;
}

bool Calls::End(uint64_t number, const absl::Status& status) {
  World& world = cluster_->world();
  auto ended = calls_.extract(number);
  if (ended.empty()) return false;
  Call& call = ended.mapped();
  if (world.traces()) world.Trace("  call ", number, ": ", status.ToString());
  world.Note(number);
  if (cluster_->IsCalmAt(call.node, call.began)) {
    ++world.stats().calm_calls;
    const int64_t took = world.now() - call.began;
    const bool is_excused = call.may_fail && took >= call.wait;
    if (!is_excused && (!status.ok() || took > call.wait + kSecond)) {
      world.Fail("no call fails in calm",
                 absl::StrCat("call ", number, ", ", call.what, " at node ", call.node.value(),
                              ", after ", took / kMillisecond, " ms: ", status.ToString()));
    }
  }
  if (!status.ok()) Lose(std::move(call));
  return status.ok();
}

void Calls::OnExit(NodeId node) {
  for (auto it = calls_.begin(); it != calls_.end();) {
    const auto call = it++;
    if (call->second.node == node) Lose(std::move(calls_.extract(call).mapped()));
  }
}

void Calls::Lose(Call call) {
  if (call.on_lost) cluster_->world().After(300 * kMillisecond, std::move(call.on_lost));
}

}  // namespace holdfast::sim::scale
