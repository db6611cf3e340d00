#include "server/frontend/json/json_warnings.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/escapes.h"
#include "base/warnings/warning_table.h"
#include "proto/holdfast/v1/enqueue.pb.h"
#include "server/api/call_warnings.h"

namespace holdfast {
namespace {

// A script that says warnings=error must survive an upgrade, so later codes only warn.
constexpr std::string_view kVersionOfWarningsError = "0.4.0";

// nullptr if the response cannot carry warnings.
const google::protobuf::FieldDescriptor* WarningsFieldOf(const google::protobuf::Message& message) {
  const auto* const field = message.GetDescriptor()->FindFieldByName("warnings");
  if (field == nullptr || field->message_type() != v1::CallWarning::descriptor()) return nullptr;
  return field;
}

void WarnOfIdempotencyKey(const std::string& queue, google::protobuf::Message* response) {
  CallWarnings warnings;
  warnings.Add(kWarnIdempotencyKeyIgnored, queue);
  WarningMessages messages;
  warnings.Report(&messages);  // also logs and counts it
  const auto* const field = WarningsFieldOf(*response);
  if (field == nullptr) return;
  const google::protobuf::Reflection& reflection = *response->GetReflection();
  if (static_cast<size_t>(reflection.FieldSize(*response, field)) >= kWarningsPerCallMax) return;
  reflection.AddMessage(response, field)->CopyFrom(messages.Get(0));
}

void RemoveSilencedWarnings(const std::string& silenced, google::protobuf::Message* response) {
  const auto* const field = WarningsFieldOf(*response);
  if (field == nullptr) return;
  const google::protobuf::Reflection& reflection = *response->GetReflection();
  for (int i = reflection.FieldSize(*response, field); i-- > 0;) {
    const auto& warning =
        static_cast<const v1::CallWarning&>(reflection.GetRepeatedMessage(*response, field, i));
    const WarningKind* const kind = FindWarningKind(warning.code());
    if (kind == nullptr || !ListsWarning(silenced, *kind)) continue;
    reflection.SwapElements(response, field, i, reflection.FieldSize(*response, field) - 1);
    reflection.RemoveLast(response, field);
  }
}

template <class Response>
void WarnOfRefusedJobs(const std::string& queue, google::protobuf::Message* response) {
  if (response->GetDescriptor() != Response::descriptor()) return;
  auto& enqueued = static_cast<Response&>(*response);
  const auto lacks_room = [](const v1::EnqueueResult& result) {
    return result.error().code() == static_cast<int>(absl::StatusCode::kResourceExhausted);
  };
  if (std::any_of(enqueued.results().begin(), enqueued.results().end(), lacks_room)) {
    CallWarnings warnings;
    warnings.Add(kWarnJobRefused, queue);
    warnings.Report(enqueued.mutable_warnings());
  }
}

}  // namespace

absl::StatusOr<HttpWarningSettings> TakeWarningSettings(HttpRequest* request) {
  HttpWarningSettings settings;
  settings.has_idempotency_key = !request->Header("idempotency-key").empty();
  const std::string_view listed = request->Header(kRejectWarningsHeader);
  if (request->query.empty() && listed.empty()) return settings;
  bool rejects_all = false;
  std::string rest;
  for (const absl::string_view parameter : absl::StrSplit(request->query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> sides =
        absl::StrSplit(parameter, absl::MaxSplits('=', 1));
    if (sides.first == "silence_warnings" || sides.first == "silenceWarnings") {
      absl::StrAppend(&settings.silenced, PercentDecodedLeniently(sides.second, kFormSyntax), ",");
    } else if (sides.first == "warnings") {
      const std::string mode = absl::AsciiStrToLower(sides.second);
      if (mode != "warn" && mode != "error") {
        return absl::InvalidArgumentError("The query's 'warnings' must be warn or error.");
      }
      rejects_all |= mode == "error";
    } else {
      absl::StrAppend(&rest, rest.empty() ? "" : "&", parameter);
    }
  }
  request->query = std::move(rest);
  if (!rejects_all && listed.empty()) return settings;
  for (const WarningKind* kind : AllWarningKinds()) {
    const bool is_named =
        (rejects_all && kind->since == kVersionOfWarningsError) || ListsWarning(listed, *kind);
    if (is_named && !ListsWarning(settings.silenced, *kind)) {
      settings.rejected.append(kind->code).append(",");
    }
  }
  return settings;
}

std::optional<Failure> ReviewIdempotencyKey(const rpc::Call* call,
                                            const google::protobuf::Message& request,
                                            const std::string& queue,
                                            HttpWarningSettings* settings) {
  if (!settings->has_idempotency_key) return std::nullopt;
  const auto* const field = request.GetDescriptor()->FindFieldByName("request_id");
  if (field == nullptr || request.GetReflection()->HasField(request, field)) return std::nullopt;
  settings->ignores_idempotency_key = true;
  CallWarnings warnings(call);
  warnings.Add(kWarnIdempotencyKeyIgnored, queue);
  return warnings.Rejection();
}

void FinishHttpWarnings(const HttpWarningSettings& settings, const std::string& queue,
                        google::protobuf::Message* response) {
  if (settings.ignores_idempotency_key) WarnOfIdempotencyKey(queue, response);
  WarnOfRefusedJobs<v1::EnqueueResponse>(queue, response);
  WarnOfRefusedJobs<v1::EnqueuePendingResponse>(queue, response);
  if (!settings.silenced.empty()) RemoveSilencedWarnings(settings.silenced, response);
}

}  // namespace holdfast
