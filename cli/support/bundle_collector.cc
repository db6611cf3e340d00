#include "cli/support/bundle_collector.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/grpc_deadline.h"
#include "client/status.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "server/services/support/shareable.h"

namespace holdfast {
namespace {

constexpr size_t kNodesPerBundleCall = 4;

std::string WhyBundleCallFailed(const absl::Status& status) {
  return ShareableText(std::string(status.message()));
}

// The name becomes part of a path that somebody will unpack.
bool IsPlainBundleName(const std::string& name) {
  return !name.empty() && name.size() <= 32 && name.front() != '.' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz.") == std::string::npos;
}

std::string VersionInNodeFile(const std::string& text) {
  const nlohmann::json json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto version = json.find("version");
  return version != json.end() && version->is_string() ? version->get<std::string>() : "";
}

}  // namespace

BundleCollector::BundleCollector(Options options) : options_(std::move(options)) {
  for (size_t i = 0; i < options_.endpoints->size(); ++i) {
    endpoints_.push_back(options_.endpoints->current());
    options_.endpoints->MoveFrom(endpoints_.back());
  }
}

absl::Status BundleCollector::Call(const Node& endpoint, const std::string& path,
                                   const Message& request, Message* response) const {
  absl::Status status;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const MonotonicTime now = MonotonicTime::Now();
    if (now >= deadline_) return absl::DeadlineExceededError("--time-limit was reached");
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(std::min(deadline_, now + options_.call_timeout)));
    status = FromGrpcAt(endpoint.endpoint(), endpoint.Call(path, &context, request, response));
    // With a reason, a node has responded, and would do the same again.
    if (!absl::IsUnavailable(status) || !DetailsOf(status).reason.empty()) break;
  }
  return status;
}

bool BundleCollector::CallAny(const char* file, const std::string& path, const Message& request,
                              Message* response) {
  absl::Status error;
  for (const Node*& endpoint : endpoints_) {
    if (silent_.contains(endpoint)) continue;
    const absl::Status status = Call(*endpoint, path, request, response);
    if (status.ok()) {
      std::swap(endpoint, endpoints_.front());
      return true;
    }
    // A node that hangs only in this call is still worth asking for the rest.
    if (absl::IsDeadlineExceeded(status) &&
        endpoint->channel()->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) {
      silent_.insert(endpoint);
    }
    if (error.ok() || !DetailsOf(status).reason.empty()) error = status;
  }
  first_error_.Update(error);
  report_.missing.push_back(
      absl::StrCat(file, ": ", WhyBundleCallFailed(error.ok() ? first_error_ : error)));
  return false;
}

void BundleCollector::AddFile(const std::string& path, std::string_view content) {
  if (paths_.insert(path).second) options_.add_file(path, content);
}

void BundleCollector::CollectClusterFiles() {
  if (CallAny("status.json", "/holdfast.v1.Cluster/GetCluster", v1::GetClusterRequest(),
              &cluster_)) {
    AddFile("status.json", ShareableJson(cluster_));
  }
  for (const v1::Member& member : cluster_.members()) {
    report_.versions[member.node_id()] = ShareableText(member.status().version());
  }
  placement::v1::PlacementView placement;
  if (CallAny("placement.json", "/holdfast.placement.v1.Placement/GetPlacement",
              placement::v1::GetPlacementRequest(), &placement)) {
    AddFile("placement.json", ShareableJson(placement));
  }
  manage::v1::GetOverviewRequest request;
  request.set_with_history(true);
  manage::v1::Overview overview;
  if (CallAny("problems.json", "/holdfast.manage.v1.Manage/GetOverview", request, &overview)) {
    AddFile("problems.json", ShareableJson(std::move(overview)));
  }
}

// Nodes that are known to be up come first, in case the time runs out.
std::vector<uint64_t> BundleCollector::NodesStillWanted() const {
  std::vector<uint64_t> nodes;
  for (const auto& member : report_.versions) {
    if (!report_.collected.contains(member.first)) nodes.push_back(member.first);
  }
  std::stable_partition(nodes.begin(), nodes.end(),
                        [this](uint64_t node) { return !report_.versions.at(node).empty(); });
  return nodes;
}

void BundleCollector::CollectNodeFiles(const Node& endpoint) {
  // Without a status, the first response names the members.
  if (report_.versions.empty() && !AskForNodes(endpoint, {})) return;
  const std::vector<uint64_t> wanted = NodesStillWanted();
  std::vector<uint64_t> batch;
  for (const uint64_t node : wanted) {
    batch.push_back(node);
    if (batch.size() < kNodesPerBundleCall && node != wanted.back()) continue;
    if (!AskForNodes(endpoint, std::exchange(batch, {}))) return;
  }
}

bool BundleCollector::AskForNodes(const Node& endpoint, const std::vector<uint64_t>& nodes) {
  manage::v1::GetDiagnosticsRequest request;
  request.mutable_node_ids()->Add(nodes.begin(), nodes.end());
  manage::v1::GetDiagnosticsResponse response;
  const absl::Status status =
      Call(endpoint, "/holdfast.manage.v1.Support/GetDiagnostics", request, &response);
  if (!status.ok()) {
    relay_error_.Update(status);
    return !nodes.empty() && (absl::IsDeadlineExceeded(status) || absl::IsInvalidArgument(status));
  }
  for (const uint64_t member : response.member_ids()) report_.versions.try_emplace(member);
  for (const manage::v1::NodeDiagnostics& node : response.nodes()) TakeNode(node);
  return true;
}

void BundleCollector::TakeNode(const manage::v1::NodeDiagnostics& node) {
  if (!node.error().empty()) {
    errors_.try_emplace(node.node_id(), ShareableText(node.error()));
    return;
  }
  report_.collected.insert(node.node_id());
  for (const manage::v1::DiagnosticFile& file : node.files()) {
    if (!IsPlainBundleName(file.name())) {
      report_.missing.push_back(absl::StrCat("node ", node.node_id(), ": a file has a bad name"));
      continue;
    }
    const std::string path = absl::StrCat("node-", node.node_id(), "/", file.name());
    if (!file.error().empty()) report_.missing.push_back(path + ": " + ShareableText(file.error()));
    if (file.error().empty() || !file.text().empty()) AddFile(path, file.text());
    if (file.name() == "node.json" && file.error().empty()) {
      report_.versions[node.node_id()] = ShareableText(VersionInNodeFile(file.text()));
    }
  }
}

absl::Status BundleCollector::Collect() {
  CollectClusterFiles();
  for (const Node* const endpoint : endpoints_) {
    if (!silent_.contains(endpoint)) CollectNodeFiles(*endpoint);
  }
  if (paths_.empty()) return first_error_;
  const std::string why =
      relay_error_.ok() ? "it was not asked" : WhyBundleCallFailed(relay_error_);
  if (report_.versions.empty()) report_.missing.push_back("all nodes: " + why);
  for (const uint64_t node : NodesStillWanted()) {
    report_.missing.push_back(
        absl::StrCat("node ", node, ": ", errors_.contains(node) ? errors_.at(node) : why));
  }
  return absl::OkStatus();
}

}  // namespace holdfast
