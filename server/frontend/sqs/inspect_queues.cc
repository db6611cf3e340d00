// The actions that read queues. They bypass the cache, so their answers are current.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/frontend/sqs/handlers.h"
#include "server/frontend/sqs/handles.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_attributes.h"
#include "server/frontend/sqs/queue_lookup.h"
#include "server/frontend/sqs/queue_tags.h"
#include "server/frontend/sqs/request_parts.h"

namespace holdfast::sqs {
namespace {

constexpr int64_t kListedQueuesMax = 1000;

void ListQueueUrls(const CallPtr& call, QueueScan scan) {
  const auto results_max = call->parameter("MaxResults").Integer(1, kListedQueuesMax);
  const std::string_view token = call->parameter("NextToken").Text().value_or("");
  if (!call->CheckParameters()) return;
  if (!token.empty()) {
    std::optional<std::string> after = DecodeNextToken(token);
    if (!after) return call->Fail(ErrorCode::kInvalidParameterValue, "Invalid NextToken value.");
    scan.after = *std::move(after);
  }
  const auto page_size = static_cast<size_t>(results_max.value_or(kListedQueuesMax));
  // One more shows whether another page follows.
  scan.limit = results_max ? page_size + 1 : page_size;
  const bool lists_sources = !scan.dead_letter_queue.empty();
  ScanQueues(call, std::move(scan),
             [call, page_size, lists_sources](std::vector<std::string> names) {
               ResponseWriter out = call->NewResult();
               if (names.size() > page_size) {
                 names.pop_back();
                 out.Text("NextToken", EncodeNextToken(names.back()));
               }
               if (lists_sources || !names.empty()) {
                 out.BeginList(lists_sources ? "queueUrls" : "QueueUrls", "QueueUrl");
               }
               for (const std::string& name : names) out.Item(call->UrlOf(name));
               call->Reply(std::move(out));
             });
}

}  // namespace

void GetQueueUrl(const CallPtr& call) {
  WithQueue(call, [call](const QueueRecord& queue, const QueueContext&) {
    ResponseWriter out = call->NewResult();
    out.Text("QueueUrl", call->UrlOf(queue.name));
    call->Reply(std::move(out));
  });
}

void GetQueueAttributes(const CallPtr& call) {
  WithQueue(call, [call](const QueueRecord& queue, const QueueContext& context) {
    const std::vector<std::string_view> names = TextListOf(call->parameter("AttributeNames"));
    if (!call->CheckParameters()) return;
    ShownAttributes shown;
    if (const auto error = ShowAttributes(queue, context, names, &shown)) return call->Fail(*error);
    ResponseWriter out = call->NewResult();
    if (!shown.empty()) out.BeginMap("Attributes", "Attribute");
    for (const auto& [name, value] : shown) out.Entry(name, value);
    call->Reply(std::move(out));
  });
}

void ListQueueTags(const CallPtr& call) {
  WithQueue(call, [call](const QueueRecord& queue, const QueueContext&) {
    ResponseWriter out = call->NewResult(queue.options.labels.bytes());
    bool is_open = false;
    for (const auto& [key, value] : queue.options.labels.map()) {
      if (!IsTag(key)) continue;
      if (!std::exchange(is_open, true)) out.BeginMap("Tags", "Tag", "Key");
      out.Entry(key, value);
    }
    call->Reply(std::move(out));
  });
}

void ListQueues(const CallPtr& call) {
  const std::string_view prefix = call->parameter("QueueNamePrefix").Text().value_or("");
  if (!prefix.empty() && !IsValidQueueName(prefix)) return call->Reply(call->NewResult());
  ListQueueUrls(call, {.prefix = std::string(prefix)});
}

void ListDeadLetterSourceQueues(const CallPtr& call) {
  WithQueue(call, [call](const QueueRecord& queue, const QueueContext&) {
    ListQueueUrls(call, {.dead_letter_queue = queue.name});
  });
}

}  // namespace holdfast::sqs
