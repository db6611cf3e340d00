// Posts messages, and creates their queue if it is missing.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "queue/model/outcome.h"
#include "server/api/failure.h"
#include "server/api/outcome_table.h"
#include "server/engine/engine.h"
#include "server/frontend/iron/handlers.h"
#include "server/frontend/iron/reply.h"
#include "server/frontend/iron/requests.h"
#include "server/services/push/iron_words.h"

namespace holdfast::iron {
namespace {

// Others may delete the queue as soon as it is created.
constexpr int kPostCreationsMax = 3;

void AnswerPost(Call* call, const Outcome& outcome) {
  std::string json = R"({"ids":[)";
  const ItemOutcome* refused = nullptr;
  size_t stored = 0;
  for (const ItemOutcome& item : outcome.items) {
    AppendComma(&json);
    if (item.code == OutcomeCode::kOk) {
      absl::StrAppend(&json, "\"", IronIdOf(item.job), "\"");
      ++stored;
    } else {
      json.append("null");
      if (refused == nullptr) refused = &item;
    }
  }
  if (refused == nullptr) {
    json.append(R"(],"msg":"Messages put on queue."})");
    return call->Reply(JsonReply(201, std::move(json)));
  }
  if (stored == 0) return call->Fail(FailureOf(refused->code));
  // The queue became full within the batch.
  const Answer& answer = AnswerFor(refused->code);
  const std::string text = absl::StrCat("Only ", stored, " of ", outcome.items.size(),
                                        " messages were stored. ", std::string(answer.sentence));
  call->Reply(JsonReply(answer.http, absl::StrCat(json, R"(],"msg":)", Quoted(text), "}")));
}

void TryPost(const CallPtr& call, int creations_left);

void CreateAndPost(const CallPtr& call, int creations_left) {
  if (creations_left == 0) {
    return call->Fail(absl::UnavailableError("Others keep deleting the queue; nothing was done"));
  }
  CreateDefaultQueue(call.get(), call->queue(), [call, creations_left](ExecuteResult result) {
    const std::optional<Failure> failure = WholeFailure(result, 0);
    if (!failure || failure->answer == &AnswerFor(OutcomeCode::kRecordChanged)) {
      return call->Convert(call->request().body.size(),
                           [call, creations_left] { TryPost(call, creations_left - 1); });
    }
    // No message has been stored, so the client may try again.
    if (!absl::IsUnknown(result.status)) return call->Fail(*failure);
    call->Fail(absl::UnavailableError("The queue could not be created; no message was stored"));
  });
}

void TryPost(const CallPtr& call, int creations_left) {
  const size_t bytes_max = call->environment().options.body_bytes_max;
  absl::StatusOr<EnqueueEncoder> command =
      call->target().resource == Resource::kWebhook
          ? EncodeWebhook(call->request(), call->queue(), bytes_max)
          : EncodePost(call->request().body, call->queue(), bytes_max);
  if (!command.ok()) return call->Fail(command.status());
  const size_t messages = command->jobs();
  call->engine()->Enqueue(
      call->queue(), *std::move(command),
      [call, messages, creations_left](ExecuteResult result) {
        const std::optional<Failure> failure = WholeFailure(result, messages);
        if (!failure) return AnswerPost(call.get(), result.outcome);
        if (failure->answer != &AnswerFor(OutcomeCode::kQueueNotFound)) return call->Fail(*failure);
        CreateAndPost(call, creations_left);
      },
      call->client());
}

}  // namespace

void PostMessages(const CallPtr& call) { TryPost(call, kPostCreationsMax); }

}  // namespace holdfast::iron
