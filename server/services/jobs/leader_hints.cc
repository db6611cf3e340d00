#include "server/services/jobs/leader_hints.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/command.h"
#include "rpc/service.h"
#include "server/auth/request_fields.h"

namespace holdfast {
namespace {

using HintField = google::protobuf::FieldDescriptor;

// `index` counts only in a repeated field.
std::optional<ShardId> HintedShardOfItem(const rpc::Message& request, const HintField* field,
                                         int index, uint32_t shards) {
  const google::protobuf::Reflection& read = *request.GetReflection();
  const bool repeats = field->is_repeated();
  if (field->type() == HintField::TYPE_STRING) {
    return ShardOfQueue(
        repeats ? read.GetRepeatedString(request, field, index) : read.GetString(request, field),
        shards);
  }
  uint64_t job = 0;
  if (field->type() == HintField::TYPE_UINT64) {
    job = repeats ? read.GetRepeatedUInt64(request, field, index) : read.GetUInt64(request, field);
  } else if (field->message_type() == v1::Lease::descriptor()) {
    const rpc::Message& lease =
        repeats ? read.GetRepeatedMessage(request, field, index) : read.GetMessage(request, field);
    job = static_cast<const v1::Lease&>(lease).job_id();
  }
  if (job == 0) return std::nullopt;
  return ShardId(static_cast<uint32_t>(job % shards));
}

// The one shard that all queues, jobs or leases of the request are in.
std::optional<ShardId> HintedShardOf(const rpc::Message& request, uint32_t shards) {
  const google::protobuf::Descriptor& type = *request.GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    const HintField* const field = type.field(i);
    const std::string_view name = field->name();
    const bool is_key = name == "queue" || name == "queues" || name == "leases" ||
                        name == "job_id" || name == "job_ids" ||
                        (name == "lease" && field->message_type() == v1::Lease::descriptor());
    if (!is_key) continue;
    const int count = field->is_repeated() ? request.GetReflection()->FieldSize(request, field) : 1;
    if (count == 0) return std::nullopt;
    const std::optional<ShardId> first = HintedShardOfItem(request, field, 0, shards);
    for (int item = 1; item < count; ++item) {
      if (HintedShardOfItem(request, field, item, shards) != first) return std::nullopt;
    }
    return first;
  }
  return std::nullopt;
}

}  // namespace

rpc::ResponseHeaders LeaderHint(const rpc::Call& call, const rpc::Message* request,
                                const LeaderDirectory& leaders) {
  const rpc::Audience audience = call.method().audience;
  // Probes are not authenticated.
  if (audience == rpc::Audience::kNodes || audience == rpc::Audience::kProbes) return {};
  const std::string_view queue = call.Metadata("holdfast-queue");
  std::optional<ShardId> shard;
  if (!queue.empty()) {
    shard = ShardOfQueue(queue, leaders.shards);
  } else if (request != nullptr && call.method().path.starts_with("/holdfast.v1.Holdfast/")) {
    shard = HintedShardOf(*request, leaders.shards);
    const v1::JobKey* const key = shard.has_value() ? nullptr : auth::JobKeyIn(*request);
    if (key != nullptr) shard = ShardOfQueue(key->queue(), leaders.shards);
  }
  if (!shard.has_value()) return {};
  std::string address = leaders.address_of(*shard);
  // The address came from another node, and gRPC's library aborts on an illegal value.
  if (address.empty() || !std::ranges::all_of(address, absl::ascii_isgraph)) {
    if (queue.empty()) return {};
    address = "none";
  }
  return {{"holdfast-leader", std::move(address)},
          {"holdfast-shards", std::to_string(leaders.shards)},
          {"holdfast-cluster", leaders.cluster_id}};
}

}  // namespace holdfast
