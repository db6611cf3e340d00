#include "server/api/message_queue.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "server/api/message_key.h"
#include "server/api/message_options.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

constexpr uint8_t kPageTokenVersion = 1;

}  // namespace

Violation ToCommand(const v1::UpdateQueueRequest& request, Command* out) {
  auto& command = out->body.emplace<PutQueueOptionsCommand>();
  if (Violation violation = CheckQueueName("queue.name", request.queue().name())) {
    return violation;
  }
  command.queue = request.queue().name();
  command.fields = 0;
  for (int i = 0; i < request.update_mask().paths_size(); ++i) {
    const std::string& path = request.update_mask().paths(i);
    const uint32_t fields = OptionFieldsOfPath(path);
    if (fields == 0) {
      return MakeViolation(
          absl::StrCat("update_mask.paths[", i, "]"),
          absl::StrCat("\"", absl::CHexEscape(path.substr(0, 64)), "\" is not a queue option"));
    }
    command.fields |= fields;
  }
  if (request.update_mask().paths_size() == 0)
    command.fields = PopulatedOptionFields(request.queue());
  if (request.queue().dead_letter_queue() == request.queue().name()) {
    return MakeViolation("queue.dead_letter_queue", "must name another queue than this one");
  }
  return ReadQueueOptions(request.queue(), &command.options);
}

Violation ToCommand(const v1::UpdateQueueDefaultsRequest& request, Command* out) {
  auto& command = out->body.emplace<PutDefaultRetryCommand>();
  if (Violation violation =
          ReadRetryPolicy("retry_policy", request.retry_policy(), &command.retry)) {
    return violation;
  }
  command.retry = AsDefaultPolicy(command.retry);
  return nullptr;
}

Violation ToCommand(const v1::PauseQueueRequest& request, Command* out) {
  auto& command = out->body.emplace<PauseQueueCommand>();
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  command.queue = request.queue();
  command.duration = LogDuration::Max();
  command.existence = request.allow_missing() ? Existence::kCreate : Existence::kRequire;
  if (auto violation = CheckLength("reason", request.reason(), kPauseReasonBytesMax))
    return violation;
  command.reason = request.reason();
  if (!request.has_duration()) return nullptr;
  return CheckSpan("duration", request.duration(), kPauseRange, &command.duration);
}

Violation ToCommand(const v1::PurgeQueueRequest& request, Command* out) {
  auto& command = out->body.emplace<PurgeQueueCommand>();
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  command.queue = request.queue();
  command.forgets_keys = request.forget_dedup_keys();
  command.awaits_leases = true;
  if (request.states_size() > 0) command.states = 0;
  for (int i = 0; i < request.states_size(); ++i) {
    if (request.states(i) == v1::JOB_STATE_FINISHED) {
      command.states |= kPurgeFinished;
      continue;
    }
    JobState state;
    if (Violation violation = CheckState("states", request.states(i), &state)) {
      violation->field = absl::StrCat("states[", i, "]");
      return violation;
    }
    command.states = static_cast<uint8_t>(command.states | (1u << static_cast<int>(state)));
  }
  return ReadRequestIdentity("PurgeQueue", request.queue(), request, &out->request);
}

Violation ToCommand(const v1::DeleteQueueRequest& request, Command* out) {
  auto& command = out->body.emplace<DeleteQueueCommand>();
  if (Violation violation = CheckQueueName("name", request.name())) return violation;
  command.queue = request.name();
  return ReadRequestIdentity("DeleteQueue", request.name(), request, &out->request);
}

Violation ToCommand(const v1::KickRequest& request, Command* out) {
  auto& command = out->body.emplace<KickCommand>();
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  command.queue = request.queue();
  const uint32_t max = request.request_id().empty() ? 1'000'000 : kKickMax;
  if (request.max_jobs() == 0 || request.max_jobs() > max) {
    return MakeViolation("max_jobs", absl::StrCat(request.max_jobs(), " is outside of 1..", max));
  }
  command.bound = std::min(request.max_jobs(), kKickMax);
  command.takes_sleepers = request.include_sleeping();
  switch (request.from()) {
    case v1::KICK_FROM_BURIED_ELSE_DELAYED:
      command.from = KickFrom::kBuriedElseDelayed;
      break;
    case v1::KICK_FROM_UNSPECIFIED:
    case v1::KICK_FROM_BURIED:
      command.from = KickFrom::kBuried;
      break;
    case v1::KICK_FROM_DELAYED:
      command.from = KickFrom::kDelayed;
      break;
    default:
      return MakeViolation(
          "from", absl::StrCat(static_cast<int>(request.from()),
                               " is not a KickFrom (BURIED_ELSE_DELAYED, BURIED, DELAYED)"));
  }
  return ReadRequestIdentity("Kick", request.queue(), request, &out->request);
}

Violation ToCommand(const v1::KickJobsRequest& request, Command* out) {
  auto& command = out->body.emplace<KickJobsCommand>();
  if (Violation violation = CheckJobIds(request.job_ids(), &command.jobs)) return violation;
  return ReadRequestIdentity("KickJobs", "", request, &out->request);
}

Violation ToCommand(const v1::DeleteJobsRequest& request, Command* out) {
  auto& command = out->body.emplace<DeleteJobCommand>();
  command.reserved = request.cancel_reserved() ? ReservedJobs::kCancel : ReservedJobs::kRefuse;
  if (!request.has_key()) {
    if (Violation violation = CheckJobIds(request.job_ids(), &command.jobs)) return violation;
  } else if (!request.job_ids().empty()) {
    return MakeViolation("key", "cannot be combined with ids; set only one of them");
  } else if (Violation violation = CheckJobKey(request.key())) {
    return violation;
  }
  if (Violation violation = CheckKeepFinished(request.keep_finished(), &command.keep_seconds)) {
    return violation;
  }
  return ReadRequestIdentity("DeleteJobs", request.key().queue(), request, &out->request);
}

std::string JobPageToken(std::string_view queue, JobState state, SetKey last) {
  std::string bytes;
  PutFixed8(&bytes, kPageTokenVersion);
  PutFixed8(&bytes, static_cast<uint8_t>(state));
  PutBytes(&bytes, queue);
  PutVarint(&bytes, last.key);
  PutVarint(&bytes, last.id);
  return absl::WebSafeBase64Escape(bytes);
}

Violation ParseJobPageToken(std::string_view token, std::string_view queue, JobState state,
                            SetKey* after) {
  if (token.empty()) return nullptr;
  std::string bytes;
  uint8_t version = 0, token_state = 0;
  std::string_view token_queue;
  if (!absl::WebSafeBase64Unescape(std::string(token), &bytes)) {
    return MakeViolation("page_token", "was not returned by this method");
  }
  ByteReader reader(bytes);
  reader.Fixed8(&version);
  reader.Fixed8(&token_state);
  reader.Bytes(&token_queue);
  reader.Varint(&after->key);
  reader.Varint(&after->id);
  if (!reader.Done() || version != kPageTokenVersion) {
    return MakeViolation("page_token", "was not returned by this method");
  }
  if (token_state != static_cast<uint8_t>(state) || token_queue != queue) {
    return MakeViolation("page_token", "belongs to another queue or state");
  }
  return nullptr;
}

std::string QueuePageToken(std::string_view prefix, std::string_view last) {
  std::string bytes;
  PutFixed8(&bytes, kPageTokenVersion);
  PutBytes(&bytes, prefix);
  PutBytes(&bytes, last);
  return absl::WebSafeBase64Escape(bytes);
}

Violation ParseQueuePageToken(std::string_view token, std::string_view prefix, std::string* after) {
  if (token.empty()) return nullptr;
  std::string bytes;
  uint8_t version = 0;
  std::string_view token_prefix, last;
  if (!absl::WebSafeBase64Unescape(std::string(token), &bytes)) {
    return MakeViolation("page_token", "was not returned by this method");
  }
  ByteReader reader(bytes);
  reader.Fixed8(&version);
  reader.Bytes(&token_prefix);
  reader.Bytes(&last);
  if (!reader.Done() || version != kPageTokenVersion) {
    return MakeViolation("page_token", "was not returned by this method");
  }
  if (token_prefix != prefix) {
    return MakeViolation("page_token", "belongs to another prefix");
  }
  after->assign(last);
  return nullptr;
}

}  // namespace holdfast
