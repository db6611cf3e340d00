// Any bytes as a path, a query, a name and a body of each kind. Nothing crashes, names and bodies
// survive the round trip, and only valid JSON goes in or out.

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/utf8.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/iron/names.h"
#include "server/frontend/iron/queue_requests.h"
#include "server/frontend/iron/queue_settings.h"
#include "server/frontend/iron/reply.h"
#include "server/frontend/iron/requests.h"
#include "server/frontend/iron/route.h"

namespace holdfast::iron {
namespace {

constexpr size_t kFuzzBodyBytesMax = 4096;

void FuzzNames(std::string_view bytes) {
  for (const std::string& path : {std::string(bytes), "/3/projects/" + std::string(bytes)}) {
    const absl::StatusOr<Target> target = ParseTarget("DELETE", path);
    if (!target.ok() || target->resource == Resource::kQueues) continue;
    CHECK(IsValidQueueName(target->queue));
    CHECK(SplitFullName(target->queue) == (QueuePath{target->project, target->name}));
  }
  if (const std::optional<QueuePath> path = SplitFullName(bytes)) {
    CHECK(JoinedName(path->project, path->name) == bytes);
  }
  CHECK_LE(QueryParameter(bytes, "oauth").size(), bytes.size());
  QueryCount(bytes, "n").IgnoreError();
  CHECK_LT(ParseMessageId(bytes).value_or(JobId()).value(), kJobIdEnd);
}

void FuzzText(std::string_view bytes) {
  std::string quoted;
  const bool is_exact = AppendQuoted(bytes, &quoted);
  CHECK_EQ(is_exact, IsUtf8(bytes));
  const std::string text = nlohmann::json::parse(quoted).get<std::string>();
  CHECK(!is_exact || text == bytes);
  absl::StatusOr<EnqueueEncoder> post =
      EncodePost(R"({"messages":[{"body":)" + quoted + "}]}", "p.q", text.size());
  CHECK(post.ok());
  const std::string command = (*std::move(post)).Finish();
  CHECK(DecodePayload(DecodeCommand(command)->payloads.front())->body == text);
}

void FuzzQueueChange(std::string_view bytes) {
  const NameContext context = {.project = "p", .host = "localhost:7480"};
  ParseSubscribers(bytes, context, SubscriberParts::kAll).IgnoreError();
  const absl::StatusOr<QueueChange> change = ParseQueueChange(bytes, context);
  if (!change.ok()) return;
  const Target target = {.resource = Resource::kQueue, .project = "p", .name = "q", .queue = "p.q"};
  QueueDraft draft;
  SetDefaults(&draft);
  if (ApplyChange(*change, target, &draft)) return;
  CHECK(AreValidOptions(draft.options));
  if (draft.push) CheckPushSettings(*draft.push, target.queue);
  std::string json = "{";
  AppendSettings(target, draft.options, draft.push ? &*draft.push : nullptr, &json);
  CHECK(nlohmann::json::accept(json + "}"));
}

void FuzzMessageBodies(std::string_view bytes) {
  constexpr std::string_view kId = "1000000000000000001";
  absl::StatusOr<EnqueueEncoder> post = EncodePost(bytes, "p.q", kFuzzBodyBytesMax);
  if (post.ok()) {
    CHECK_EQ(post->jobs() > 0, nlohmann::json::accept(bytes));
    CHECK(DecodeCommand((*std::move(post)).Finish()).ok());
  }
  HttpRequest webhook;
  const size_t colon = bytes.find(':');
  webhook.headers = {{"X-Subscribers-" + std::string(bytes.substr(0, colon)),
                      std::string(bytes.substr(colon + 1))}};
  CHECK(DecodeCommand((*EncodeWebhook(webhook, "p.q", kFuzzBodyBytesMax)).Finish()).ok());
  if (const absl::StatusOr<ReserveBody> reserve = ParseReserve(bytes); reserve.ok()) {
    CHECK(reserve->count >= 1 && reserve->count <= kMessagesMax);
  }
  if (const auto many = ParseDeleteMany(bytes); many.ok()) {
    CHECK_LE(many->value_or(MessageRefs()).size(), size_t{kMessagesMax});
  }
  ParseDelete(bytes, kId).IgnoreError();
  ParseTouch(bytes, kId).IgnoreError();
  ParseRelease(bytes, kId).IgnoreError();
}

}  // namespace
}  // namespace holdfast::iron

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  holdfast::iron::FuzzNames(bytes);
  holdfast::iron::FuzzText(bytes);
  holdfast::iron::FuzzQueueChange(bytes);
  holdfast::iron::FuzzMessageBodies(bytes);
  return 0;
}
