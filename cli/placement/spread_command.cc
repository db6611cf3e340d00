#include "cli/placement/spread_command.h"

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/flags/values.h"
#include "cli/placement/spread_names.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "queue/model/command.h"

namespace holdfast {
namespace {

constexpr size_t kSqsNameBytesMax = 80;

struct SpreadArguments {
  std::string queue;
  uint32_t parts = 0;
};

struct QueuePart {
  std::string queue;
  uint32_t shard = 0;
  const placement::v1::ShardPlacement* place = nullptr;  // nullptr: unknown
};

nlohmann::json QueuePartsJson(const std::vector<QueuePart>& parts) {
  nlohmann::json list = nlohmann::json::array();
  for (const auto& [queue, shard, place] : parts) {
    list.push_back({{"part", list.size()}, {"queue", queue}, {"shard", shard}});
    if (place == nullptr) continue;
    list.back()["leader"] = place->leader();
    list.back()["nodes"] = std::vector<uint64_t>(place->voters().begin(), place->voters().end());
  }
  return list;
}

std::string QueuePartsText(const std::vector<QueuePart>& parts) {
  std::vector<TableRow> rows = {{"PART", "QUEUE", "SHARD"}};
  if (parts.front().place != nullptr) rows[0].insert(rows[0].end(), {"LEADER", "NODES"});
  for (const auto& [queue, shard, place] : parts) {
    rows.push_back({absl::StrCat(rows.size() - 1), queue, absl::StrCat(shard)});
    if (place == nullptr) continue;
    rows.back().push_back(place->leader() == 0 ? "none" : absl::StrCat(place->leader()));
    rows.back().push_back(absl::StrJoin(place->voters(), ","));
  }
  return TableText(rows);
}

void RunSpreadQueue(CliContext* context, const SpreadArguments& arguments) {
  const absl::StatusOr<v1::NodeInfo> node = context->client().GetNodeInfo();
  if (!node.ok()) return context->Fail(node.status());
  const auto names =
      SpreadNames(arguments.queue, {.parts = arguments.parts, .shards = node->shards()});
  if (!names.ok()) return context->Misuse(names.status());
  // The names do not depend on it. It fails without the permission to monitor.
  const auto view = context->client().Call<placement::v1::PlacementView>(
      "/holdfast.placement.v1.Placement/GetPlacement", placement::v1::GetPlacementRequest());
  const bool has_places = view.ok() && static_cast<uint32_t>(view->shards_size()) == node->shards();
  std::vector<QueuePart> parts;
  bool is_too_long_for_sqs = false;
  for (const std::string& name : *names) {
    const uint32_t shard = ShardOfQueue(name, node->shards()).value();
    parts.push_back({name, shard, has_places ? &view->shards(static_cast<int>(shard)) : nullptr});
    is_too_long_for_sqs |= name.size() > kSqsNameBytesMax;
  }
  if (context->json()) {
    context->PrintJson(QueuePartsJson(parts));
  } else {
    std::fputs(QueuePartsText(parts).c_str(), stdout);
  }
  if (!is_too_long_for_sqs) return;
  std::fflush(stdout);
  std::fprintf(stderr, "holdfast: SQS clients cannot use the names that have more than %zu bytes\n",
               kSqsNameBytesMax);
}

}  // namespace

void AddSpreadCommand(CLI::App* queue, CliContext* context) {
  const auto arguments = std::make_shared<SpreadArguments>();
  CLI::App* const command = queue->add_subcommand(
      "spread", "Prints names in different shards for the parts of a busy queue; changes nothing");
  command->add_option("queue", arguments->queue, "Queue, which is also part 0")->required();
  command->add_option("parts", arguments->parts, "Number of parts, at most one for each shard")
      ->required()
      ->check(CLI::Range(1u, kQueuePartsMax));
  command->callback([context, arguments] { RunSpreadQueue(context, *arguments); });
}

}  // namespace holdfast
