#include "cli/backup/restored_founders.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

bool IsFounderZone(const std::string& text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.';
  };
  return !text.empty() && text.size() <= kZoneBytesMax && std::ranges::all_of(text, is_plain);
}

absl::Status AddFounderZones(const std::string& text, std::map<NodeId, PlacedNode>* founders) {
  const std::vector<std::string> parts = absl::StrSplit(text, ',');
  for (const std::string& part : parts) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    uint64_t node = 0;
    if (!absl::SimpleAtoi(pair.first, &node) || !IsFounderZone(pair.second)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "--zones: '", part, "' is not NODE=ZONE, with a zone that serve --zone takes"));
    }
    const auto founder = founders->find(NodeId(node));
    if (founder == founders->end() || !founder->second.zone.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("--zones names node ", node, " twice, or --initial-cluster lacks it"));
    }
    founder->second.zone = pair.second;
  }
  if (parts.size() == founders->size()) return absl::OkStatus();
  return absl::InvalidArgumentError("--zones must name every node of --initial-cluster");
}

}  // namespace

absl::StatusOr<std::map<NodeId, PlacedNode>> ParseFounders(const FounderFlags& flags, NodeId self) {
  std::map<NodeId, PlacedNode> founders;
  if (flags.initial_cluster.empty()) {
    if (flags.replicas == "all" && flags.zones.empty()) return founders;
    return absl::InvalidArgumentError("--replicas and --zones need --initial-cluster");
  }
  ASSIGN_OR_RETURN(const std::vector<InitialNode> nodes,
                   ParseInitialCluster(flags.initial_cluster));
  for (const InitialNode& node : nodes) founders[NodeId(node.node)] = PlacedNode();
  if (!founders.contains(self)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--initial-cluster lacks node ", self.value(), ": set --node-id"));
  }
  if (!flags.zones.empty()) RETURN_IF_ERROR(AddFounderZones(flags.zones, &founders));
  return founders;
}

}  // namespace holdfast
