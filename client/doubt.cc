#include "client/doubt.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/status.h"

namespace holdfast {
namespace {

// gRPC shows this only in its message.
bool HadNoConnection(const absl::Status& error) {
  constexpr std::array kBeginnings = {"failed to connect to all addresses", "DNS resolution failed",
                                      "connections to all backends failing", "errors resolving",
                                      "empty address list"};
  return absl::IsUnavailable(error) && std::ranges::any_of(kBeginnings, [&](const char* text) {
           return absl::StartsWith(error.message(), text);
         });
}

}  // namespace

bool LeavesDoubt(const absl::Status& error) {
  if (error.ok() || absl::IsUnimplemented(error) || IsMissingRoute(error)) return false;
  const std::string reason = DetailsOf(error).reason;
  if (reason.empty()) return !HadNoConnection(error);
  return absl::IsUnknown(error) || absl::IsCancelled(error) || absl::IsDeadlineExceeded(error) ||
         absl::IsDataLoss(error) || absl::IsInternal(error) || reason == "OUTCOME_FORGOTTEN";
}

bool PrecedesRequestId(const absl::Status& error) {
  constexpr std::array kReasons = {
      "NODE_UNAVAILABLE", "OVERLOADED",        "DISK_FULL",     "REQUEST_TABLE_FULL",
      "IDENTITY_LIMIT",   "NOT_AUTHENTICATED", "NOT_PERMITTED", "FEATURE_LEVEL_TOO_LOW",
      "WARNING_REJECTED"};
  const std::string reason = DetailsOf(error).reason;
  // Of the rules for fields, only the size of a body differs between nodes.
  if (reason == "INVALID_FIELD") return absl::StrContains(error.message(), "body");
  // The id does not remember a full queue, so an attempt that is still on its way may find room.
  return absl::IsUnimplemented(error) || IsQueueFull(error) ||
         std::ranges::any_of(kReasons, [&](const char* each) { return reason == each; });
}

bool OnlyReads(const std::string& request_type) {
  constexpr std::array kVerbs = {".Count",   ".Get",  ".GroupFailures", ".List", ".Peek", ".Plan",
                                 ".Preview", ".Read", ".Summarize",     ".Wait", ".Why"};
  return std::ranges::any_of(
      kVerbs, [&](const char* verb) { return absl::StrContains(request_type, verb); });
}

grpc::Status UnknownDespite(const absl::Status& error) {
  const std::string reason = DetailsOf(error).reason;
  const std::string message = absl::StrCat(
      "the outcome is unknown: an attempt may have been executed, and its retry failed with ",
      reason.empty() ? absl::StatusCodeToString(error.code()) : reason,
      error.message().empty() ? "" : ": ", error.message());
  return ErrorWithReason(grpc::UNKNOWN, "OUTCOME_UNKNOWN", message);
}

}  // namespace holdfast
