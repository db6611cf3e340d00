#include "cli/queues/queue_list_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/printable.h"
#include "cli/flags/missing_hints.h"
#include "cli/output/job_output.h"
#include "cli/output/missing_shards.h"

namespace holdfast {
namespace {

constexpr uint32_t kStoppedQueuesNamedMax = 20;

struct QueueListArguments {
  std::string prefix;
  std::string search;
  std::string order;
  uint32_t limit = UINT32_MAX;
  bool stale = false;

  bool is_ranked() const { return !order.empty() || !search.empty(); }
};

bool IsQueueStopped(const v1::Queue& queue, const v1::ListQueuesResponse& page) {
  return std::binary_search(page.stopped_shards().begin(), page.stopped_shards().end(),
                            queue.shard());
}

std::string QueueRemarks(const v1::Queue& queue) {
  std::string text = queue.paused() ? "  paused" : "";
  if (queue.pushes()) text += "  pushes";
  if (queue.has_hold_end_time()) text += "  on hold";
  if (queue.counts().suspended() > 0) {
    absl::StrAppend(&text, "  ", queue.counts().suspended(), " suspended");
  }
  if (const uint64_t stopped = queue.counts().stopped_groups(); stopped > 0) {
    absl::StrAppend(&text, "  ", stopped, stopped == 1 ? " group" : " groups", " stopped");
  }
  if (const uint64_t paused = queue.counts().paused_groups(); paused > 0) {
    absl::StrAppend(&text, "  ", paused, paused == 1 ? " group" : " groups", " paused");
  }
  if (const int64_t age = queue.counts().oldest_ready_age().seconds(); age > 0) {
    text += "  oldest " + absl::FormatDuration(absl::Seconds(age));
  }
  const double failures = queue.activity().failed_per_minute();
  return failures > 0 ? absl::StrFormat("%s  %.1f failures/min", text, failures) : text;
}

void PrintQueueRow(const v1::Queue& queue, const v1::ListQueuesResponse& page) {
  const v1::QueueCounts& counts = queue.counts();
  absl::PrintF("%-32s %12u %12u %12u %12u %6s%s%s\n", Printable(queue.name()), counts.ready(),
               counts.delayed(), counts.reserved(), counts.buried(),
               queue.has_shard() ? absl::StrCat(queue.shard()) : "-",
               IsQueueStopped(queue, page) ? "  stopped" : "", QueueRemarks(queue));
}

// Returns whether it has printed the list, but without the queues of some shards.
bool PrintQueueList(CliContext* context, const QueueListArguments& arguments) {
  v1::ListQueuesRequest request;
  if (v1::QueueOrder order;
      v1::QueueOrder_Parse("QUEUE_ORDER_" + absl::AsciiStrToUpper(arguments.order), &order)) {
    request.set_order(order);
  }
  request.set_search(arguments.search);
  request.set_prefix(arguments.prefix);
  request.set_stale(arguments.stale);
  request.set_allow_partial(true);
  MissingShards missing(context);
  nlohmann::json queues = nlohmann::json::array();
  bool is_partial = false;
  uint32_t left = arguments.limit;
  do {
    request.set_page_size(std::min(left, 1000u));
    const auto page = context->Call(&v1::Holdfast::Stub::ListQueues, request);
    if (!page.has_value()) return false;
    missing.AddFrom(*page);
    is_partial |= !page->missing_shards().empty();
    if (request.page_token().empty() && !context->json()) {
      std::printf("%-32s %12s %12s %12s %12s %6s\n", "QUEUE", "READY", "DELAYED", "RESERVED",
                  "BURIED", "SHARD");
    }
    for (const v1::Queue& queue : page->queues()) {
      if (!context->json()) {
        PrintQueueRow(queue, *page);
        continue;
      }
      queues.push_back(QueueJson(queue));
      if (IsQueueStopped(queue, *page)) queues.back()["stopped"] = true;
    }
    request.set_page_token(page->next_page_token());
    left -= std::min(left, static_cast<uint32_t>(page->queues_size()));
  } while (left > 0 && !request.page_token().empty());
  if (context->json()) context->PrintJson(queues);
  if (left == arguments.limit) ExplainEmptyList(context);
  return is_partial;
}

// Only a leader has a shard's exact list, but any replica knows the names. Ignores errors.
void NameStoppedQueues(Client* client, const std::string& prefix) {
  v1::ListQueuesRequest request;
  request.set_order(v1::QUEUE_ORDER_TROUBLE);
  request.set_prefix(prefix);
  request.set_page_size(kStoppedQueuesNamedMax);
  request.set_allow_partial(true);
  const auto page = client->Call(&v1::Holdfast::Stub::ListQueues, request);
  if (!page.ok()) return;
  std::vector<std::string> names;
  for (const v1::Queue& queue : page->queues()) {
    if (IsQueueStopped(queue, *page)) names.push_back(Printable(queue.name()));
  }
  if (!names.empty()) {
    const uint64_t more = page->stopped_queues() - names.size();
    absl::FPrintF(stderr,
                  "holdfast: stopped queues: %s%s. To see their last known counts, run holdfast "
                  "queue list --order trouble\n",
                  absl::StrJoin(names, ", "), more > 0 ? absl::StrCat(" and ", more, " more") : "");
  }
  if (const auto& silent = page->missing_shards(); !silent.empty()) {
    absl::FPrintF(stderr,
                  "holdfast: no replica of %s %s responds, so there may be stopped queues that "
                  "this node cannot name\n",
                  silent.size() == 1 ? "shard" : "shards", absl::StrJoin(silent, ", "));
  }
}

}  // namespace

void AddQueueListCommand(CLI::App* queue, CliContext* context) {
  auto list = std::make_shared<QueueListArguments>();
  CLI::App* const command = queue->add_subcommand("list", "Lists queues, their counts and shards");
  command->add_option("--prefix", list->prefix, "Only queues whose names begin with this");
  command->add_option("--search", list->search, "Only queues whose names contain this");
  command->add_option("--order", list->order, "Sort by this, with the largest value first")
      ->check(
          CLI::IsMember({"name", "trouble", "ready", "age", "buried", "failures", "throughput"}));
  command->add_option("--limit", list->limit, "Maximum number of queues; default: all")
      ->check(CLI::Range(1u, UINT32_MAX));
  AddStale(command, &list->stale);
  command->callback([context, list] {
    if (PrintQueueList(context, *list) && !list->is_ranked())
      NameStoppedQueues(&context->client(), list->prefix);
  });
}

}  // namespace holdfast
