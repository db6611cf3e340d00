#include "server/cluster/moves/table_exchange.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "base/status_macros.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/placement/placement_codec.h"

namespace holdfast {
namespace {

constexpr int64_t kFetchTablesTimeoutMicros = 2'000'000;

}  // namespace

bool MayHaveOtherTable(const Pinger::Said& peer, const PlacementTable& own) {
  if (own.version == 0 || peer.placement_version != own.version || peer.leads.empty()) return false;
  const LedShard& first = peer.leads.front();
  return first.shard == ShardId(0) && GenerationOf(first.term) > RecoveriesKnownTo(own);
}

TablesRequest TableExchange::Versions() const {
  return {.placement_version = parts_.holder->latest()->version,
          .members_version = parts_.membership->Get()->version};
}

bool TableExchange::IsAhead(NodeId node, const TablesRequest& own) const {
  const Pinger::Said* const said = parts_.pinger->SaidBy(node);
  return said != nullptr && (said->placement_version > own.placement_version ||
                             said->members_version > own.members_version ||
                             MayHaveOtherTable(*said, *parts_.holder->latest()));
}

bool TableExchange::IsBehind() const {
  const TablesRequest own = Versions();
  return std::ranges::any_of(parts_.pinger->PeersUp(),
                             [&](NodeId node) { return IsAhead(node, own); });
}

void TableExchange::Consider(NodeId node) {
  if (is_fetching_ || is_paused_ || stopped_) return;
  TablesRequest own = Versions();
  if (!IsAhead(node, own)) return;
  const Pinger::Said& said = *parts_.pinger->SaidBy(node);
  // A peer sends only tables that are later than those of the request.
  if (MayHaveOtherTable(said, *parts_.holder->latest())) --own.placement_version;
  is_fetching_ = true;
  asked_ = node;
  asked_at_micros_ = parts_.loop->MonotonicMicros();
  parts_.forwarder->Forward(
      said.replica, ShardId(0), std::make_shared<const std::string>(EncodeTablesRequest(own)),
      [this, number = ++requests_](Forwarder::Result,
                                   const std::shared_ptr<const std::string>& reply) {
        if (stopped_) return;
        // A late reply is still of use.
        if (reply != nullptr && !reply->empty()) {
          if (const absl::Status taken = Take(*reply); !taken.ok()) parts_.on_problem(taken);
        }
        if (number == requests_) {
          is_fetching_ = false;
          is_paused_ = IsAhead(asked_, Versions());
        }
        parts_.on_fetched();
        ConsiderAll();
      });
}

void TableExchange::Tick() {
  is_paused_ = false;
  if (parts_.loop->MonotonicMicros() - asked_at_micros_ >= kFetchTablesTimeoutMicros) {
    is_fetching_ = false;
  }
  ConsiderAll();
}

// Begins after the peer that was asked last, so that one bad peer cannot hold this node back.
void TableExchange::ConsiderAll() {
  const TablesRequest own = Versions();
  std::vector<NodeId> ahead = parts_.pinger->PeersUp();
  std::erase_if(ahead, [&](NodeId node) { return !IsAhead(node, own); });
  if (ahead.empty()) return;
  const auto next = std::ranges::upper_bound(ahead, asked_);
  Consider(next == ahead.end() ? ahead.front() : *next);
}

// The members come first: the rows may name a new one.
absl::Status TableExchange::Take(std::string_view bytes) {
  const std::optional<TablesReply> reply = DecodeTablesReply(bytes);
  if (!reply.has_value()) return absl::DataLossError("a peer sent malformed tables");
  if (!reply->members.empty()) {
    ASSIGN_OR_RETURN(MembersView members, DecodeMembers(reply->members));
    parts_.membership->Update(std::move(members));
  }
  if (reply->placement.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const PlacementTable table, DecodePlacement(reply->placement));
  return parts_.holder->Offer(table);
}

std::string TableExchange::Serve(const TablesRequest& request) const {
  const Membership::View view = parts_.membership->Get();
  const std::string members = view->version > request.members_version ? EncodeMembers(*view) : "";
  TablesReply reply = {.members = members};
  if (parts_.holder->adopted()->version > request.placement_version) {
    reply.placement = parts_.holder->adopted_bytes();
  }
  return EncodeTablesReply(reply);
}

}  // namespace holdfast
