#include "server/cluster/moves/pinger.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/feature_level.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {
namespace {

constexpr int64_t kPingEveryMicros = 1'000'000;
constexpr int64_t kPingInsteadMicros = 1'500'000;
constexpr int64_t kPingTimeoutMicros = 2'000'000;
constexpr int64_t kReportLastsMicros = 2'000'000;
// The pause after a round of prompt pings, for each ping of the round.
constexpr int64_t kPromptPauseMicros = 3'000;

}  // namespace

Pinger::Pinger(const Options& options, Parts parts)
    : options_(options),
      parts_(std::move(parts)),
      prompts_(parts_.loop, [this] { SendPrompted(); }),
      own_{.incarnation = options.incarnation,
           .zone = options.zone,
           .client_address = options.client_address},
      ticked_at_(parts_.loop->MonotonicMicros()) {
  CHECK_LE(options.zone.size(), kZoneBytesMax);
  CHECK_LE(options.client_address.size(), kClientAddressBytesMax);
  facts_[options.self] = {.is_up = true,
                          .was_heard = true,
                          .zone = options.zone,
                          .client_address = options.client_address};
}

void Pinger::SetMembers(const MembersView& members) {
  own_.members_version = members.version;
  std::vector<NodeId> gone;
  for (const auto& [node, peer] : peers_) {
    if (members.ReplicaOf(node) != peer.said.replica) gone.push_back(node);
  }
  for (const NodeId node : gone) {
    if (members.Find(node) != nullptr) {
      Replace(node, members.ReplicaOf(node));
    } else {
      peers_.erase(node);
      facts_.erase(node);
    }
  }
  const bool could_send = std::exchange(may_send_, members.level >= kLevelOfPlacement);
  for (const auto& [node, member] : members.members) {
    if (node == options_.self || member.disk == DiskId()) continue;
    const Peer first = {.said = {.replica = members.ReplicaOf(node)}, .changed_at = awake_micros_};
    facts_.try_emplace(node);
    if (peers_.try_emplace(node, first).second || !could_send) Prompt(node);
  }
  for (const NodeId node : gone) parts_.on_change(node);
}

// The node keeps its zone, and is down until its new disk is heard.
void Pinger::Replace(NodeId node, ReplicaId replica) {
  Peer& peer = peers_.at(node);
  peer = {.said = {.replica = replica}, .changed_at = peer.is_up ? awake_micros_ : peer.changed_at};
  NodeFacts& facts = facts_.at(node);
  facts = {.was_heard = facts.was_heard, .zone = facts.zone};
  Prompt(node);
}

void Pinger::SetDisk(const DiskFacts& disk) { facts_.at(options_.self).disk = own_.disk = disk; }

void Pinger::SetPlacementVersion(uint64_t version) {
  facts_.at(options_.self).placement_version = own_.placement_version = version;
}

void Pinger::SetLeads(std::vector<LedShard> leads) {
  if (leads == own_.leads) return;
  own_.leads = std::move(leads);
  PromptAll();
}

void Pinger::SetReport(ReplicaReport report) {
  NodeFacts& own = facts_.at(options_.self);
  own.replicas = std::move(report.replicas);
  own.replicas_version = report.version;
  reported_at_ = parts_.loop->MonotonicMicros();
}

void Pinger::BeginPlanning() {
  own_.plans = true;
  reported_at_.reset();
  for (auto& [node, peer] : peers_) {
    peer.has_reported = false;
    facts_.at(node).replicas.clear();
    facts_.at(node).replicas_version = 0;
  }
  PromptAll();
}

void Pinger::Tick() {
  const int64_t now = parts_.loop->MonotonicMicros();
  awake_micros_ += std::min(now - std::exchange(ticked_at_, now), 2 * kTickMicros);
  for (auto& [node, peer] : peers_) {
    if (peer.is_up && Judge(node, &peer)) parts_.on_change(node);
    if (now - peer.sent_at >= kPingTimeoutMicros) peer.in_flight = 0;
    const int64_t every = options_.self < node ? kPingEveryMicros : kPingInsteadMicros;
    if (now - peer.exchanged_at >= every) Send(node, &peer);
  }
}

void Pinger::Prompt(NodeId node) {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return;
  peer->second.is_prompted = true;
  prompts_.Request();
}

void Pinger::PromptAll() {
  for (const auto& [node, peer] : peers_) Prompt(node);
}

void Pinger::PromptPlanners() {
  for (const auto& [node, peer] : peers_) {
    if (peer.is_up && peer.said.plans) Prompt(node);
  }
}

void Pinger::SendPrompted() {
  const uint64_t before = own_.sequence;
  for (auto& [node, peer] : peers_) {
    if (peer.is_prompted) Send(node, &peer);
  }
  prompts_.Pause(static_cast<int64_t>(own_.sequence - before) * kPromptPauseMicros);
}

std::shared_ptr<const std::string> Pinger::Encode(Peer* peer, Occasion occasion) {
  ++own_.sequence;
  const bool is_wanted = occasion == Occasion::kSurvey || (peer != nullptr && peer->said.plans);
  if (is_wanted && reported_at_.has_value() &&
      parts_.loop->MonotonicMicros() - *reported_at_ < kReportLastsMicros) {
    const NodeFacts& own = facts_.at(options_.self);
    own_.report = {.version = own.replicas_version, .replicas = own.replicas};
  }
  auto bytes = std::make_shared<const std::string>(EncodePing(own_));
  own_.report.reset();
  return bytes;
}

bool Pinger::MaySend(NodeId node, const Peer& peer) const {
  return !stopped_ && may_send_ && peer.said.replica != ReplicaId() && connected_at_.contains(node);
}

void Pinger::Send(NodeId node, Peer* peer) {
  if (peer->in_flight != 0 || !MaySend(node, *peer)) return;
  std::shared_ptr<const std::string> request = Encode(peer, Occasion::kRoutine);
  peer->is_prompted = false;
  peer->in_flight = own_.sequence;
  peer->exchanged_at = peer->sent_at = parts_.loop->MonotonicMicros();
  parts_.forwarder->Forward(
      peer->said.replica, ShardId(0), std::move(request),
      [this, node, replica = peer->said.replica, sequence = own_.sequence](
          Forwarder::Result, const std::shared_ptr<const std::string>& reply) {
        if (const auto it = peers_.find(node);
            it != peers_.end() && it->second.in_flight == sequence) {
          it->second.in_flight = 0;
          if (it->second.is_prompted) prompts_.Request();
        }
        OnReply(node, replica, reply);
      });
}

size_t Pinger::AskForReports(const std::function<void(NodeId)>& done) {
  size_t asked = 0;
  for (auto& [node, peer] : peers_) {
    if (!MaySend(node, peer)) continue;
    if (!peer.is_up && awake_micros_ - connected_at_.at(node) >= kSilentMicros) continue;
    own_.surveys = true;
    std::shared_ptr<const std::string> request = Encode(&peer, Occasion::kRoutine);
    own_.surveys = false;
    ++asked;
    parts_.forwarder->Forward(
        peer.said.replica, ShardId(0), std::move(request),
        [this, done, from = node, replica = peer.said.replica](
            Forwarder::Result, const std::shared_ptr<const std::string>& reply) {
          done(OnReply(from, replica, reply) ? from : NodeId());
        });
  }
  return asked;
}

void Pinger::OnConnected(NodeId node) {
  connected_at_[node] = awake_micros_;
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return;
  Prompt(node);
  if (Judge(node, &peer->second)) parts_.on_change(node);
}

void Pinger::OnDisconnected(NodeId node) {
  connected_at_.erase(node);
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return;
  // It may have restarted when it connects again, so its last ping no longer counts.
  peer->second.heard_at.reset();
  peer->second.in_flight = 0;
  if (Judge(node, &peer->second)) parts_.on_change(node);
}

void Pinger::OnRequest(NodeId from, Ping ping) {
  const auto peer = peers_.find(from);
  if (peer == peers_.end() || peer->second.said.replica == ReplicaId()) return;
  peer->second.exchanged_at = parts_.loop->MonotonicMicros();
  Take(from, &peer->second, std::move(ping));
}

std::shared_ptr<const std::string> Pinger::ReplyTo(NodeId node, Occasion occasion) {
  const auto peer = peers_.find(node);
  return Encode(peer == peers_.end() ? nullptr : &peer->second, occasion);
}

bool Pinger::OnReply(NodeId node, ReplicaId replica,
                     const std::shared_ptr<const std::string>& reply) {
  const auto peer = peers_.find(node);
  if (stopped_ || reply == nullptr) return false;
  if (peer == peers_.end() || peer->second.said.replica != replica) return false;
  std::optional<Ping> ping = DecodePing(*reply, options_.shards);
  if (!ping.has_value()) return false;
  const bool has_report = ping->report.has_value();
  Take(node, &peer->second, *std::move(ping));
  return has_report;
}

void Pinger::Take(NodeId node, Peer* peer, Ping ping) {
  if (ping.incarnation < peer->incarnation && peer->is_up) return;
  if (std::exchange(peer->incarnation, ping.incarnation) != ping.incarnation) {
    peer->sequence = peer->report_sequence = 0;
  }
  if (!MutantIs(Mutant::kLivenessFromRaftAlone)) parts_.on_heard(node);
  peer->heard_at = awake_micros_;
  bool has_changed = Judge(node, peer);
  NodeFacts& facts = facts_.at(node);
  // A ping that was overtaken may still have the latest report.
  if (ping.report.has_value() && ping.sequence > peer->report_sequence) {
    peer->report_sequence = ping.sequence;
    peer->has_reported = true;
    facts.replicas = std::move(ping.report->replicas);
    facts.replicas_version = ping.report->version;
    parts_.on_report();
  }
  if (ping.sequence > peer->sequence) {
    peer->sequence = ping.sequence;
    Said said = {.replica = peer->said.replica,
                 .placement_version = ping.placement_version,
                 .members_version = ping.members_version,
                 .plans = ping.plans,
                 .leads = std::move(ping.leads)};
    has_changed |= said != peer->said || ping.disk.is_full() != facts.disk.is_full();
    peer->said = std::move(said);
    facts.was_heard = true;
    facts.zone = std::move(ping.zone);
    facts.client_address = std::move(ping.client_address);
    facts.disk = ping.disk;
    facts.placement_version = ping.placement_version;
  }
  if (has_changed) parts_.on_change(node);
}

bool Pinger::Judge(NodeId node, Peer* peer) {
  const bool is_up = peer->heard_at.has_value() &&
                     awake_micros_ - *peer->heard_at < kSilentMicros &&
                     connected_at_.contains(node);
  if (std::exchange(peer->is_up, is_up) == is_up) return false;
  peer->changed_at = awake_micros_;
  facts_.at(node).is_up = is_up;
  return true;
}

void Pinger::SetAilments(NodeId node, const Ailments& ailments) {
  const auto facts = facts_.find(node);
  if (facts == facts_.end() || facts->second.ailments == ailments) return;
  if (facts->second.is_up && facts->second.ailments.has_sick_disk != ailments.has_sick_disk) {
    (node == options_.self ? own_changed_at_ : peers_.at(node).changed_at) = awake_micros_;
  }
  facts->second.ailments = ailments;
  parts_.on_change(node);
}

const ClusterFacts& Pinger::Facts() {
  facts_.at(options_.self).for_micros = awake_micros_ - own_changed_at_;
  for (const auto& [node, peer] : peers_) {
    facts_.at(node).for_micros = awake_micros_ - peer.changed_at;
  }
  return facts_;
}

const Pinger::Said* Pinger::SaidBy(NodeId node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.is_up ? &peer->second.said : nullptr;
}

std::vector<NodeId> Pinger::PeersUp() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.is_up) nodes.push_back(node);
  }
  return nodes;
}

bool Pinger::HasPlanner() const {
  return std::ranges::any_of(
      peers_, [](const auto& peer) { return peer.second.is_up && peer.second.said.plans; });
}

bool Pinger::HasAllReports() const {
  return reported_at_.has_value() && std::ranges::all_of(peers_, [this](const auto& entry) {
           const Peer& peer = entry.second;
           return peer.has_reported ||
                  (!peer.is_up && awake_micros_ - peer.changed_at >= kSilentMicros);
         });
}

}  // namespace holdfast
