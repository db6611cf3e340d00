#include "server/frontend/json/json_warnings.h"

#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/escapes.h"
#include "base/warnings/warning_table.h"
#include "proto/holdfast/v1/job.pb.h"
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

}  // namespace

absl::StatusOr<HttpWarningSettings> TakeWarningSettings(HttpRequest* request) {
  HttpWarningSettings settings;
  settings.accepted = request->Header(kAcceptHeader);
  const std::string_view listed = request->Header(kRejectWarningsHeader);
  if (request->query.empty() && listed.empty()) return settings;
  bool rejects_all = false;
  std::string rest;
  for (const absl::string_view parameter : absl::StrSplit(request->query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> sides =
        absl::StrSplit(parameter, absl::MaxSplits('=', 1));
    if (sides.first == "silence_warnings" || sides.first == "silenceWarnings") {
      absl::StrAppend(&settings.silenced, PercentDecodedLeniently(sides.second, kFormSyntax), ",");
    } else if (sides.first == "accept") {
      absl::StrAppend(&settings.accepted, ",", PercentDecodedLeniently(sides.second, kFormSyntax));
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
  if (!settings.silenced.empty()) absl::StrAppend(&settings.accepted, ",", settings.silenced);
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

}  // namespace holdfast
