#include "server/frontend/iron/reply.h"

#include <cstddef>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/escapes.h"
#include "queue/model/outcome.h"
#include "server/api/outcome_table.h"
#include "server/auth/secret.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/iron/requests.h"
#include "server/services/push/iron_words.h"

namespace holdfast::iron {
namespace {

std::string_view TextOfFailure(const Failure& failure) {
  const auto is = [&](OutcomeCode code) { return failure.answer == &AnswerFor(code); };
  if (is(OutcomeCode::kQueueNotFound)) return "Queue not found";
  if (is(OutcomeCode::kJobNotFound)) return "Message not found";
  if (is(OutcomeCode::kLeaseInvalid)) return "Reservation timed out";
  if (failure.message.empty()) return failure.answer->sentence;
  return failure.message;
}

}  // namespace

bool AppendQuoted(std::string_view text, std::string* out) {
  static constexpr JsonEscapes kEscapes = {.short_forms = "\n", .replacement = "\\ufffd"};
  out->push_back('"');
  const bool is_exact = AppendJsonEscaped(text, kEscapes, out);
  out->push_back('"');
  return is_exact;
}

std::string Quoted(std::string_view text) {
  std::string quoted;
  AppendQuoted(text, &quoted);
  return quoted;
}

void AppendComma(std::string* out) {
  if (out->back() != '[' && out->back() != '{') out->push_back(',');
}

absl::Status BeginMessage(const Job& job, const PayloadRef& payload, std::string* out) {
  const absl::StatusOr<PayloadView> view = DecodePayload(payload.bytes);
  if (!view.ok()) return view.status();
  absl::StrAppend(out, R"({"id":")", IronIdOf(job.id), R"(","body":)");
  if (!AppendQuoted(view->body, out)) {
    absl::StrAppend(out, R"(,"body_base64":")",
                    absl::Base64Escape({view->body.data(), view->body.size()}), "\"");
  }
  absl::StrAppend(out, R"(,"reserved_count":)", job.reserves);
  return absl::OkStatus();
}

HttpResponse JsonReply(int status, std::string json) {
  return {.status = status, .content_type = "application/json", .body = std::move(json)};
}

HttpResponse TextReply(int status, std::string_view text) {
  std::string json = R"({"msg":)";
  AppendQuoted(auth::WithoutSecrets(std::string(text)), &json);
  json.push_back('}');
  return JsonReply(status, std::move(json));
}

HttpResponse FailureReply(const Failure& failure) {
  if (failure.answer == &AnswerFor(OutcomeCode::kReserved)) {
    return TextReply(400, kReservationRequired);
  }
  HttpResponse response = TextReply(failure.answer->http, TextOfFailure(failure));
  if (response.status == 401) response.headers.emplace_back("WWW-Authenticate: OAuth");
  if (failure.retry_after > absl::ZeroDuration()) {
    const absl::Duration pause = absl::Ceil(failure.retry_after, absl::Seconds(1));
    response.headers.push_back(absl::StrCat("Retry-After: ", absl::ToInt64Seconds(pause)));
  }
  return response;
}

}  // namespace holdfast::iron
