#include "server/engine/routing/testing/placed_nodes.h"

#include <utility>

#include "base/check.h"
#include "queue/model/feature_level.h"

namespace holdfast {

PlacedNodes::PlacedNodes(uint64_t nodes) {
  for (uint64_t n = 1; n <= nodes; ++n) {
    Member* const member = members_.emplace_back(std::make_unique<Member>()).get();
    member->owner = this;
    member->number = n;
    const auto on_lost = [member] { ++member->losses; };
    member->node = std::make_unique<TestNode>(TestNode::Options{.self = ReplicaId(n),
                                                                .forwarder = member,
                                                                .node = NodeId(n),
                                                                .on_lost = on_lost,
                                                                .level = kNewestLevel});
    TestNode* const made = member->node.get();
    CHECK_EQ(made->StartFollowing(), absl::OkStatus());
    member->server.emplace(
        ForwardServer::Options{
            .holders = &made->holders(), .on_lost = on_lost, .watches = &member->watches},
        &made->loop(), &made->shard());
    made->OnLoop([made] { made->leader_client().SetRole({.is_placed = true, .has_copy = false}); });
  }
  Lead(1);
}

// Tasks are dropped before the servers that they point to.
PlacedNodes::~PlacedNodes() {
  for (const auto& member : members_) member->node->Crash();
}

void PlacedNodes::Lead(uint64_t n) {
  if (const uint64_t old = std::exchange(leader_, n); old != 0) {
    node(old).OnLoop([&] { node(old).log().StopLeading(absl::UnavailableError("handed over")); });
  }
  for (const auto& member : members_) {
    member->node->OnLoop([&] { member->node->leader_client().OnLeader(ReplicaId(n)); });
  }
  node(n).OnLoop([&] { node(n).log().Lead(); });
  RunFor(1);
}

void PlacedNodes::RunFor(int64_t millis) {
  for (int64_t i = 0; i < millis; ++i) {
    for (const auto& member : members_) member->node->events().RunFor(1000);
    // New calls are appended meanwhile, and wait for the next round.
    auto it = calls_.begin();
    for (size_t left = calls_.size(); left > 0; --left) it = Carry(*it) ? calls_.erase(it) : ++it;
  }
}

bool PlacedNodes::Carry(const std::shared_ptr<Call>& call) {
  const bool is_broken = call->from->is_cut_off || call->to->is_cut_off;
  if (is_broken || call->reply != nullptr) {
    using Result = Forwarder::Result;
    const Result failure = call->request == nullptr ? Result::kUnknown : Result::kNotSent;
    call->from->node->OnLoop([&] {
      std::move(call->done)(is_broken ? failure : Result::kReplied,
                            is_broken ? nullptr : call->reply);
    });
    return true;
  }
  if (call->request == nullptr) return false;
  call->to->node->OnLoop([&] {
    CHECK(call->to->server.has_value());
    call->to->server->Handle(
        std::exchange(call->request, nullptr),
        [call](std::shared_ptr<const std::string> reply) { call->reply = std::move(reply); });
  });
  return false;
}

void PlacedNodes::Member::Forward(ReplicaId to, ShardId, std::shared_ptr<const std::string> request,
                                  Done done) {
  ++owner->sent_[static_cast<RequestKind>(request->front())];
  owner->calls_.push_back(std::make_shared<Call>(Call{.from = this,
                                                      .to = &owner->at(to.value()),
                                                      .request = std::move(request),
                                                      .done = std::move(done)}));
}

}  // namespace holdfast
