#include "server/cluster/detours/detours.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "replication/raft/message_kind.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

constexpr int kProbeSilenceAfterTicks = 2;
// A relay must have answered this long before, or the target may just have woken up.
constexpr int kStandByTicks = 2;
constexpr int kProbeDetourEveryTicks = 2;
constexpr int kSlowRelayTicks = 3;
constexpr int kReportDetourAfterTicks = 8;
constexpr int kRelaysTriedAtOnce = 3;
constexpr int kSearchRestTicksMax = 32;
constexpr uint8_t kDetoursOfRelaysMax = 2;

bool IsRaftResponse(const PeerEnvelope& envelope) {
  return raft::IsResponse(envelope.message.type);
}

// What the target has made of a request, by the result of its first hop.
ForwardResult ResultAtTarget(const ForwardResult& hop) {
  if (hop.outcome != ForwardOutcome::kReplied) return hop;
  const DetourReply reply = DecodeDetourReply(*hop.reply).value_or(DetourReply());
  if (reply.outcome != ForwardOutcome::kReplied)
    return {.outcome = reply.outcome, .reply = nullptr};
  return {.outcome = reply.outcome, .reply = std::make_shared<const std::string>(reply.bytes)};
}

bool AnswerDetour(ForwardReply reply, const ForwardResult& result) {
  const std::string_view bytes = result.reply == nullptr ? std::string_view() : *result.reply;
  return reply.Answer(
      std::make_shared<const std::string>(EncodeDetourReply({result.outcome, bytes})));
}

}  // namespace

Detours::Route& Detours::RouteTo(NodeId node) {
  Route& route = routes_[node];
  route.node = node;
  return route;
}

void Detours::SetMembers(const MembersView& members) {
  own_replica_ = members.ReplicaOf(parts_.self);
  for (const auto& [node, member] : members.members) {
    if (node != parts_.self) RouteTo(node);
  }
  for (auto& [node, route] : routes_) {
    if (members.ReplicaOf(node) == route.replica) continue;
    Reroute(&route, NodeId());
    route.replica = members.ReplicaOf(node);
    route.searches = 0;
    route.rest_ticks = kProbeDetourEveryTicks;  // the transport has yet to dial it
  }
}

// --- Choosing the route.

void Detours::Tick() {
  if (MutantIs(Mutant::kNoDetours)) return;
  for (auto& [node, route] : routes_) {
    if (route.replica == ReplicaId()) continue;
    if (route.via != NodeId()) ++route.via_ticks;
    if (route.is_direct) {
      WatchDirect(&route);
    } else if (route.via != NodeId()) {
      WatchDetour(&route);
    } else {
      Search(&route);
    }
  }
}

void Detours::Heard(Route* route) {
  if (std::exchange(route->silent_ticks, -1) < kProbeSilenceAfterTicks || !route->is_direct) return;
  route->via = NodeId();
  route->searches = route->rest_ticks = 0;
}

void Detours::WatchDirect(Route* route) {
  if (route->silent_ticks < 0 || MutantIs(Mutant::kSilentLinkStays)) return;
  if (++route->silent_ticks == kProbeSilenceAfterTicks) {
    direct_->Forward(route->node, parts_.shard, Wrap(*route, DetourCargo::kProbe, {}),
                     [this, route](const ForwardResult& result) {
                       // A broken link is reported next, and the relay then takes over.
                       if (result.outcome != ForwardOutcome::kUnknown) Heard(route);
                     });
  } else if (route->via == NodeId()) {
    if (route->silent_ticks > kProbeSilenceAfterTicks) Search(route);
  } else if (route->via_ticks == kStandByTicks) {
    direct_->HangUp(route->node,
                    absl::StrCat("it responds only through node ", route->via.value()));
  }
}

void Detours::WatchDetour(Route* route) {
  if (route->via_ticks >= kReportDetourAfterTicks && !std::exchange(route->is_reported, true) &&
      parts_.on_broken_link) {
    parts_.on_broken_link(route->node, route->via);
  }
  if (route->probe_ticks >= 0) {
    if (++route->probe_ticks >= kSlowRelayTicks) Search(route);
    return;
  }
  if (route->via_ticks % kProbeDetourEveryTicks != 0) return;
  route->probe_ticks = 0;
  Carry(route, parts_.shard, Wrap(*route, DetourCargo::kProbe, {}),
        [this, route, via = route->via](const ForwardResult& result) {
          if (!route->is_detour() || route->via != via) return;
          route->probe_ticks = -1;
          route->searches = route->rest_ticks = 0;
          if (result.outcome == ForwardOutcome::kReplied) return;
          Reroute(route, NodeId());
          Search(route);
        });
}

void Detours::Search(Route* route) {
  if (route->rest_ticks-- > 0 || route->replica == ReplicaId() || MutantIs(Mutant::kNoDetours))
    return;
  route->rest_ticks = std::min(route->searches++ / 2, kSearchRestTicksMax);
  auto relay = routes_.upper_bound(route->last_tried);
  int tried = 0;
  for (size_t left = routes_.size(); left > 0 && tried < kRelaysTriedAtOnce; --left, ++relay) {
    if (relay == routes_.end()) relay = routes_.begin();
    const NodeId via = relay->first;
    const bool responds = relay->second.is_direct && relay->second.silent_ticks < kSlowRelayTicks;
    if (!responds || via == route->node || via == route->via) continue;
    ++tried;
    route->last_tried = via;
    TryRelay(route, via);
  }
}

void Detours::TryRelay(Route* route, NodeId via) {
  const auto answered = [this, route, via, replica = route->replica](const ForwardResult& hop) {
    if (ResultAtTarget(hop).outcome != ForwardOutcome::kReplied || route->replica != replica)
      return;
    const bool is_wanted =
        route->is_direct ? route->silent_ticks > kProbeSilenceAfterTicks && route->via == NodeId()
                         : route->via == NodeId() || route->probe_ticks >= kSlowRelayTicks;
    if (is_wanted && RouteTo(via).is_direct) Reroute(route, via);
  };
  direct_->Forward(via, parts_.shard, Wrap(*route, DetourCargo::kProbe, {}), answered);
}

// `via`: 0 to give up the detour.
void Detours::Reroute(Route* route, NodeId via) {
  const bool was_detour = route->is_detour();
  route->via = via;
  route->via_ticks = 0;
  route->probe_ticks = -1;
  route->searches = route->rest_ticks = 0;
  if (via == NodeId() && std::exchange(route->is_reported, false) && parts_.on_broken_link) {
    parts_.on_broken_link(route->node, NodeId());
  }
  auto asked = std::exchange(route->asked, {});
  if (was_detour != route->is_detour()) {
    parts_.handler->OnPeerChange(
        {.kind = was_detour ? PeerChange::Kind::kDown : PeerChange::Kind::kUp,
         .node = route->node,
         .replica = route->replica,
         .why = was_detour ? "no other node reaches it either" : "",
         .via = via});
  }
  if (was_detour || route->is_detour() || !asked.empty()) {
    parts_.handler->OnSnapshotStream(route->node, SnapshotStream::kBroken);
  }
  for (auto& [number, done] : asked) {
    std::move(done)({.outcome = ForwardOutcome::kUnknown, .reply = nullptr});
  }
}

void Detours::OnPeerChange(const PeerChange& change) {
  using Kind = PeerChange::Kind;
  if (change.kind != Kind::kUp && change.kind != Kind::kDown)
    return parts_.handler->OnPeerChange(change);
  Route* const route = &RouteTo(change.node);
  const NodeId stand_by = route->is_direct ? std::exchange(route->via, NodeId()) : NodeId();
  route->is_direct = change.kind == Kind::kUp;
  route->silent_ticks = -1;
  // With a relay standing by, the handler sees no gap.
  if (stand_by == NodeId()) parts_.handler->OnPeerChange(change);
  Reroute(route, stand_by);
  if (route->is_direct) return;
  for (auto& [node, other] : routes_) {
    if (other.via == change.node) Reroute(&other, NodeId());
  }
  if (stand_by == NodeId()) Search(route);
}

// --- Sending.

std::shared_ptr<const std::string> Detours::Wrap(const Route& route, DetourCargo cargo,
                                                 std::string_view bytes) const {
  return std::make_shared<const std::string>(EncodeDetourRequest(
      {parts_.self, own_replica_, route.node, route.replica, kDetoursOfRelaysMax, cargo, bytes}));
}

void Detours::Carry(Route* route, ShardId shard, std::shared_ptr<const std::string> wrapped,
                    ForwardDone done) {
  if (!route->is_detour()) {
    if (route->is_direct) route->silent_ticks = std::max(route->silent_ticks, 0);
    return direct_->Forward(
        route->node, shard, std::move(wrapped),
        [this, route, done = std::move(done)](const ForwardResult& hop) mutable {
          if (hop.outcome == ForwardOutcome::kReplied) Heard(route);
          std::move(done)(ResultAtTarget(hop));
        });
  }
  route->asked.emplace(++requests_, std::move(done));
  direct_->Forward(route->via, shard, std::move(wrapped),
                   [route, number = requests_](const ForwardResult& hop) {
                     auto asked = route->asked.extract(number);
                     if (!asked.empty()) std::move(asked.mapped())(ResultAtTarget(hop));
                   });
}

void Detours::Send(NodeId to, std::vector<PeerEnvelope> messages) {
  Route* const route = &RouteTo(to);
  if (route->is_detour()) return SendByDetour(route, messages);
  if (route->silent_ticks < 0 && !std::ranges::all_of(messages, IsRaftResponse))
    route->silent_ticks = 0;
  direct_->Send(to, std::move(messages));
}

// The target may keep each shard on another loop.
void Detours::SendByDetour(Route* route, const std::vector<PeerEnvelope>& messages) {
  std::map<ShardId, std::string> cargo;
  for (const PeerEnvelope& envelope : messages) {
    const bool has_entries = !envelope.message.entries.empty();
    if (route->message_bytes < kMessageBytesMax / (has_entries ? 2 : 1)) {
      std::string& bytes = cargo[envelope.shard];
      const size_t before = bytes.size();
      AppendRelayedMessage(envelope, &bytes);
      route->message_bytes += bytes.size() - before;
    } else if (has_entries) {
      parts_.executor->Post([this, shard = envelope.shard, replica = envelope.message.to] {
        OnUnreachable(shard, replica);
      });
    }
  }
  for (const auto& [of_shard, bytes] : cargo) {
    Carry(route, of_shard, Wrap(*route, DetourCargo::kMessages, bytes),
          [this, route, shard = of_shard, size = bytes.size()](const ForwardResult& result) {
            route->message_bytes -= size;
            if (result.outcome != ForwardOutcome::kReplied) OnUnreachable(shard, route->replica);
          });
  }
}

void Detours::Forward(NodeId to, ShardId shard, std::shared_ptr<const std::string> request,
                      ForwardDone done) {
  Route* const route = &RouteTo(to);
  if (route->is_detour())
    return Carry(route, shard, Wrap(*route, DetourCargo::kRequest, *request), std::move(done));
  route->silent_ticks = std::max(route->silent_ticks, 0);
  direct_->Forward(to, shard, std::move(request),
                   [this, route, done = std::move(done)](ForwardResult result) mutable {
                     if (result.outcome == ForwardOutcome::kReplied) Heard(route);
                     std::move(done)(std::move(result));
                   });
}

// The sender bounds its parts in flight itself.
SnapshotSend Detours::SendSnapshot(NodeId to, SnapshotPart part) {
  Route* const route = &RouteTo(to);
  if (!route->is_detour()) return direct_->SendSnapshot(to, std::move(part));
  Carry(route, part.shard, Wrap(*route, DetourCargo::kSnapshotPart, EncodeRelayedPart(part)),
        [this, to](const ForwardResult& result) {
          if (result.outcome != ForwardOutcome::kReplied)
            parts_.handler->OnSnapshotStream(to, SnapshotStream::kBroken);
        });
  return SnapshotSend::kQueued;
}

void Detours::AnswerSnapshot(NodeId to, ShardId shard, std::string answer) {
  Route* const route = &RouteTo(to);
  if (!route->sends_parts_by_detour) return direct_->AnswerSnapshot(to, shard, std::move(answer));
  Carry(route, shard, Wrap(*route, DetourCargo::kSnapshotAnswer, answer),
        [](const ForwardResult&) {});
}

// --- Receiving.

// Only a response shows that this node's own connection works.
void Detours::OnMessages(NodeId from, std::vector<PeerEnvelope> messages) {
  if (std::ranges::any_of(messages, IsRaftResponse)) Heard(&RouteTo(from));
  parts_.handler->OnMessages(from, std::move(messages));
}

void Detours::OnUnreachable(ShardId shard, ReplicaId replica) {
  parts_.handler->OnUnreachable(shard, replica);
}

void Detours::OnForward(NodeId from, ShardId shard, std::shared_ptr<const std::string> request,
                        ForwardReply reply) {
  if (!IsRequestOfKind(*request, RequestKind::kDetour, RequestKind::kDetour)) {
    return parts_.handler->OnForward(from, shard, std::move(request), std::move(reply));
  }
  const std::optional<DetourRequest> decoded = DecodeDetourRequest(*request);
  // As in a greeting, both ends must be members with their present disks.
  const auto sender = routes_.find(decoded.value_or(DetourRequest()).from);
  if (!decoded.has_value() || sender == routes_.end() ||
      sender->second.replica != decoded->from_replica) {
    AnswerDetour(std::move(reply), {});
  } else if (decoded->to != parts_.self || decoded->to_replica != own_replica_) {
    Relay(*decoded, shard, std::move(request), std::move(reply));
  } else {
    Route* const back = &sender->second;
    if (!back->is_direct && back->via == NodeId() && decoded->cargo == DetourCargo::kProbe &&
        back->rest_ticks > 0) {
      back->searches = back->rest_ticks = 0;
    }
    Unload(*decoded, shard, std::move(reply));
  }
}

void Detours::Relay(DetourRequest request, ShardId shard,
                    std::shared_ptr<const std::string> wrapped, ForwardReply reply) {
  const auto found = routes_.find(request.to);
  Route* const route = found == routes_.end() ? nullptr : &found->second;
  if (route == nullptr || !(route->is_direct || (route->is_detour() && request.detours_left > 0))) {
    AnswerDetour(std::move(reply), {});
    return;
  }
  if (!route->is_direct) {
    --request.detours_left;
    wrapped = std::make_shared<const std::string>(EncodeDetourRequest(request));
  }
  Carry(route, shard, std::move(wrapped),
        [reply = std::move(reply)](const ForwardResult& result) mutable {
          AnswerDetour(std::move(reply), result);
        });
}

void Detours::Unload(const DetourRequest& request, ShardId shard, ForwardReply reply) {
  PeerHandler* const handler = parts_.handler;
  if (request.cargo == DetourCargo::kRequest) {
    const auto bytes = std::make_shared<const std::string>(request.bytes);
    return handler->OnForward(
        request.from, shard, bytes,
        ForwardReply(
            [reply = std::move(reply)](const std::shared_ptr<const std::string>& answer) mutable {
              const auto outcome =
                  answer == nullptr ? ForwardOutcome::kUnknown : ForwardOutcome::kReplied;
              return AnswerDetour(std::move(reply), {.outcome = outcome, .reply = answer});
            }));
  }
  AnswerDetour(std::move(reply), {.outcome = ForwardOutcome::kReplied, .reply = nullptr});
  if (request.cargo == DetourCargo::kMessages) {
    if (auto messages = DecodeRelayedMessages(shard, request.bytes))
      handler->OnMessages(request.from, *std::move(messages));
  } else if (request.cargo == DetourCargo::kSnapshotPart) {
    RouteTo(request.from).sends_parts_by_detour = true;
    if (auto part = DecodeRelayedPart(shard, request.bytes))
      handler->OnSnapshotPart(request.from, *std::move(part), nullptr);
  } else if (request.cargo == DetourCargo::kSnapshotAnswer) {
    handler->OnSnapshotAnswer(request.from, shard, std::string(request.bytes));
  }
}

void Detours::OnSnapshotPart(NodeId from, SnapshotPart part, std::shared_ptr<void> credit) {
  RouteTo(from).sends_parts_by_detour = false;
  parts_.handler->OnSnapshotPart(from, std::move(part), std::move(credit));
}

void Detours::OnSnapshotAnswer(NodeId from, ShardId shard, std::string answer) {
  parts_.handler->OnSnapshotAnswer(from, shard, std::move(answer));
}

// Each failed dial of the direct stream would restart a transfer that takes a detour.
void Detours::OnSnapshotStream(NodeId to, SnapshotStream event) {
  if (!RouteTo(to).is_detour()) parts_.handler->OnSnapshotStream(to, event);
}

}  // namespace holdfast
