#include "server/cluster/placement/replica_balance.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "server/cluster/placement/needed_moves.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

// A move is the best of so many that could begin.
constexpr size_t kBalanceChoicesMax = 32;

// Why no replica moves for balance now. Empty: they may.
std::string WhyBalanceWaits(PlacementDraft* draft) {
  if (const DraftNode* const absent = draft->nodes().Absent()) {
    return NodeInWords(absent->id) + " is down";
  }
  if (draft->forecasts()) return "";
  if (const DraftNode* const newcomer = draft->nodes().Newcomer()) {
    return absl::StrCat(NodeInWords(newcomer->id), " has been up for less than ",
                        MicrosInWords(kSteadyAfterMicros));
  }
  if (draft->notes().has_backlog) return "more urgent moves come first";
  for (const ShardId shard : draft->AllShards()) {
    const ReplicaFacts* const report = draft->shard(shard).report;
    if (report == nullptr || report->is_stalled) continue;
    if (draft->row(shard).voters.size() > draft->Goal(shard)) return "shards shed replicas first";
  }
  return "";
}

class ReplicaBalancer {
 public:
  explicit ReplicaBalancer(PlacementDraft* draft)
      : draft_(*draft), nodes_(draft->nodes()), obstacle_(WhyBalanceWaits(draft)) {
    for (DraftNode& node : nodes_.all()) {
      if (node.keeps() && node.is_up) by_load_.push_back(&node);
    }
  }

  // Gives each node at most one replica. False: no move began.
  bool Pass() {
    if (by_load_.empty() || (!obstacle_.empty() && !draft_.explains())) return false;
    SortByLoad();
    if (by_load_.front()->load() < by_load_.back()->load() + 2) return false;
    barred_.resize(nodes_.all().size() * nodes_.zones().size());
    wanted_at_.assign(nodes_.all().size(), SIZE_MAX);
    const std::vector<DraftNode*> targets(by_load_.rbegin(), by_load_.rend());
    bool has_begun = false;
    for (DraftNode* const target : targets) {
      if (!target->HasRoomFor(0) || !Fill(target)) continue;
      has_begun = true;
      SortByLoad();
    }
    return has_begun;
  }

 private:
  struct Choice {
    ShardId shard = {};
    const DraftNode* source = nullptr;
  };
  struct Search {
    std::optional<Choice> waiting = std::nullopt;  // would help, but cannot begin now
    std::vector<Choice> ready = {};
  };

  // The fullest first. An insertion sort, since the order is nearly right after the first time.
  void SortByLoad() {
    for (auto it = by_load_.begin(); it != by_load_.end(); ++it) {
      const auto is_fuller = [](const DraftNode* a, const DraftNode* b) {
        return a->load() > b->load();
      };
      if (it == by_load_.begin() || !is_fuller(*it, *(it - 1))) continue;
      std::rotate(std::upper_bound(by_load_.begin(), it, *it, is_fuller), it, it + 1);
    }
  }

  // The node will end with at least so many replicas.
  size_t FairLoad(const DraftNode& target) const {
    const auto mean = [&](const auto& counts) {
      size_t sum = 0;
      size_t count = 0;
      for (const DraftNode* const node : by_load_) {
        if (!counts(*node)) continue;
        sum += node->load();
        ++count;
      }
      return sum / std::max<size_t>(count, 1);
    };
    const size_t overall = mean([](const DraftNode&) { return true; });
    if (nodes_.zones()[target.zone].name.empty()) return overall;
    return std::min(overall, mean([&](const DraftNode& node) { return node.zone == target.zone; }));
  }

  bool KeepsSpread(ShardId shard, const DraftNode& source, size_t zone) const {
    if (source.zone == zone || MutantIs(Mutant::kMoveIgnoresZones)) return true;
    int lead = 0;
    for (const NodeId id : draft_.row(shard).voters) {
      const size_t other = nodes_[id].zone;
      if (other == source.zone) ++lead;
      if (other == zone) --lead;
    }
    return lead > 0;
  }

  std::string ObstacleTo(ShardId shard, const DraftNode& source, const DraftNode& target) const {
    if (!obstacle_.empty()) return obstacle_;
    if (!draft_.CanReceive(target, MoveCause::kBalance)) {
      return NodeInWords(target.id) + " is receiving another shard";
    }
    if (!draft_.CanWork(shard, NodesAfterMove(draft_.row(shard).voters, source.id, target))) {
      return draft_.WhyUnworkable(shard);
    }
    if (!draft_.CanSend(shard, MoveCause::kBalance)) {
      return absl::StrCat("its leader, ", NodeInWords(draft_.shard(shard).leader),
                          ", is sending two other shards");
    }
    return "emptier nodes come first";
  }

  // Adds the source's shards that the target could take. False: it has none, now or later.
  bool Offer(const DraftNode& source, const DraftNode& target, bool may_begin, Search* search) {
    const size_t bar = nodes_.IndexOf(source.id) * nodes_.zones().size() + target.zone;
    if (barred_[bar]) return false;
    bool suits_zone = false;
    bool has_offer = false;
    const size_t first =
        PlacementLot(ShardId(static_cast<uint32_t>(target.load())), target.id) % source.load();
    for (size_t i = 0; i < source.load() && search->ready.size() < kBalanceChoicesMax; ++i) {
      const ShardId shard = source.shards[(first + i) % source.load()];
      const PlacementRow& row = draft_.row(shard);
      if (!row.pinned.empty() || !KeepsSpread(shard, source, target.zone)) continue;
      suits_zone = true;
      const DraftShard& state = draft_.shard(shard);
      if (row.HasVoter(target.id) || !target.HasRoomFor(state.bytes)) continue;
      if (!IsShardWhole(draft_, shard)) continue;
      // A shard that is stuck must not keep the other sources from giving.
      if (!draft_.forecasts() && (state.report == nullptr || state.report->is_stalled)) continue;
      has_offer = true;
      if (!draft_.IsAtRest(shard)) continue;
      const Choice choice = {.shard = shard, .source = &source};
      if (may_begin && draft_.CanSend(shard, MoveCause::kBalance) &&
          draft_.CanWork(shard, NodesAfterMove(row.voters, source.id, target))) {
        search->ready.push_back(choice);
        continue;
      }
      if (!search->waiting.has_value()) search->waiting = choice;
      if (!may_begin) break;
    }
    barred_[bar] = !suits_zone;
    return has_offer;
  }

  bool Fill(DraftNode* target) {
    if (by_load_.front()->load() < target->load() + 2) return false;
    const bool is_free = obstacle_.empty() && draft_.CanReceive(*target, MoveCause::kBalance);
    const bool is_below_fair = target->load() < FairLoad(*target);
    Search search;
    size_t least_load = target->load() + 2;
    std::vector<size_t> givers;
    for (const DraftNode* const source : by_load_) {
      if (source->load() < least_load || search.ready.size() >= kBalanceChoicesMax) break;
      // Past its fair share, a node would take what a slower and emptier one needs.
      const size_t index = nodes_.IndexOf(source->id);
      const bool has_turn = is_below_fair || wanted_at_[index] >= target->load();
      if (!Offer(*source, *target, is_free && has_turn, &search)) continue;
      least_load = source->load();
      givers.push_back(index);
    }
    if (!search.ready.empty()) {
      const Choice best = *std::ranges::min_element(
          search.ready, {}, [&](const Choice& choice) { return Rank(choice, *target); });
      draft_.BeginMove(best.shard, best.source->id, target, MoveCause::kBalance);
    } else if (search.waiting.has_value()) {
      NoteWait(*search.waiting, *target);
    }
    if (target->halted.receives == 0) {
      for (const size_t giver : givers) {
        wanted_at_[giver] = std::min(wanted_at_[giver], target->load());
      }
    }
    return !search.ready.empty();
  }

  // Within a zone, a move cannot take the place of a better one. A leader would have to hand over.
  std::tuple<bool, int64_t, bool> Rank(const Choice& choice, const DraftNode& target) const {
    const int64_t crowding = int64_t{draft_.Crowding(choice.shard, target.id)} -
                             int64_t{draft_.Crowding(choice.shard, choice.source->id)};
    return {choice.source->zone != target.zone, crowding,
            draft_.row(choice.shard).leader == choice.source->id};
  }

  void NoteWait(const Choice& choice, const DraftNode& target) {
    draft_.Wait(choice.shard, [&] {
      return absl::StrCat("for balance it should move from ", NodeInWords(choice.source->id),
                          " to ", NodeInWords(target.id), ", but ",
                          ObstacleTo(choice.shard, *choice.source, target));
    });
  }

  PlacementDraft& draft_;
  DraftNodes& nodes_;
  const std::string obstacle_;
  std::vector<DraftNode*> by_load_;
  std::vector<bool> barred_;       // by source and zone: none of its shards may go there
  std::vector<size_t> wanted_at_;  // by source: the load of the emptiest node that takes from it
};

}  // namespace

void BalanceReplicas(PlacementDraft* draft) {
  const PlacementSettings& settings = draft->table().settings;
  if (!settings.balances || settings.replicas == kAllReplicas) return;
  ReplicaBalancer balancer(draft);
  // A forecast ends at kForecastMovesMax.
  while (balancer.Pass() && draft->forecasts()) {
  }
}

}  // namespace holdfast
