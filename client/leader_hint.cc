#include "client/leader_hint.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/grpc_deadline.h"
#include "client/endpoint_list.h"

namespace holdfast {
namespace {

constexpr absl::Duration kHintProbeWithin = absl::Seconds(5);
constexpr size_t kHintedQueueBytesMax = 200;

std::string HintHeader(const grpc::ClientContext& context, const char* name) {
  const auto& headers = context.GetServerInitialMetadata();
  const auto found = headers.find(name);
  return found == headers.end() ? "" : std::string(found->second.data(), found->second.size());
}

// A hint must not name a local socket or a resolver, as a configured endpoint may.
bool IsHintedHostAndPort(const std::string& address) {
  const absl::StatusOr<std::vector<std::string>> parsed = ParseEndpoints(address);
  return parsed.ok() && parsed->front() == address && GrpcTarget(address) != address;
}

}  // namespace

void AskForHint(const std::string& queue, grpc::ClientContext* context) {
  // gRPC aborts on an illegal value.
  if (queue.size() <= kHintedQueueBytesMax &&
      std::all_of(queue.begin(), queue.end(), absl::ascii_isgraph)) {
    context->AddMetadata("holdfast-queue", queue);
  }
}

std::optional<HintOfLeader> ReadHint(const grpc::ClientContext& context) {
  HintOfLeader hint = {.address = HintHeader(context, "holdfast-leader")};
  if (hint.address.empty()) return std::nullopt;
  hint.cluster = HintHeader(context, "holdfast-cluster");
  if (!absl::SimpleAtoi(HintHeader(context, "holdfast-shards"), &hint.shards) || hint.shards == 0 ||
      hint.cluster.empty()) {
    return std::nullopt;
  }
  if (!IsHintedHostAndPort(hint.address)) hint.address.clear();
  return hint;
}

HintProbe::HintProbe(const Node& node, const std::string& queue) {
  AskForHint(queue, &context_);
  context_.set_deadline(GrpcDeadline(kHintProbeWithin));
  node.admin()->async()->GetNodeInfo(&context_, &request_, &info_,
                                     [this](const grpc::Status& status) {
                                       ok_ = status.ok();
                                       done_.Notify();
                                     });
}

HintProbe::~HintProbe() {
  if (!is_done()) context_.TryCancel();
  done_.WaitForNotification();
}

std::optional<HintOfLeader> HintProbe::hint() const {
  return ok_ && !info_.draining() ? ReadHint(context_) : std::nullopt;
}

}  // namespace holdfast
