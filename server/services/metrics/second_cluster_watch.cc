#include "server/services/metrics/second_cluster_watch.h"

#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "base/printable.h"
#include "server/services/metrics/findings.h"

namespace holdfast {
namespace {

// The old nodes dial every second or so, and ask for a report every 5 s.
constexpr absl::Duration kSecondClusterSilence = absl::Seconds(30);
constexpr size_t kSightedNodesMax = 8;
constexpr size_t kSightedAddressBytesMax = 300;

}  // namespace

void SecondClusterWatch::Note(Side side, NodeId node, const std::string& address,
                              MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  ForgetSilentNodes(now);
  std::map<NodeId, Sighting>& nodes = seen_[side];
  if (nodes.size() >= kSightedNodesMax && !nodes.contains(node)) return;
  const bool is_first = nodes.empty();
  nodes[node] = {.address = Printable(address.substr(0, kSightedAddressBytesMax)), .time = now};
  if (is_first) LogEvent(Severity::kError, "second_cluster", Describe(side));
}

void SecondClusterWatch::Report(MonotonicTime now, v1::NodeStatus* status) {
  absl::MutexLock lock(&mutex_);
  ForgetSilentNodes(now);
  for (const Side side : {Side::kOld, Side::kRecovered}) {
    AddFinding(ProblemKind::kSecondCluster, Describe(side), status);
  }
}

void SecondClusterWatch::ForgetSilentNodes(MonotonicTime now) {
  for (auto& [side, nodes] : seen_) {
    std::erase_if(
        nodes, [now](const auto& one) { return now - one.second.time >= kSecondClusterSilence; });
  }
}

std::string SecondClusterWatch::Describe(Side side) {
  std::vector<std::string> names;
  for (const auto& [node, sighting] : seen_[side]) {
    names.push_back(absl::StrCat("node ", node.value(), " at ", sighting.address));
  }
  if (names.empty()) return "";
  const std::string nodes = absl::StrJoin(names, ", ");
  if (side == Side::kOld) {
    return absl::StrCat(
        "the cluster from which this one was recovered is not fenced, and still runs (", nodes,
        "). With a quorum, it hands out the same jobs. Remove its addresses from your clients, and "
        "stop its nodes. Keep their data directories, which may have jobs that this cluster lacks");
  }
  return absl::StrCat(
      "a member was recovered, and serves this cluster's jobs as a second cluster (", nodes,
      "). Unless that was a mistake, stop all nodes of this cluster. Keep the data directories of "
      "both, because each may have jobs that the other lacks");
}

}  // namespace holdfast
