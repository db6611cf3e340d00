#include "client/status.h"

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/duration.h"
#include "client/foreign_response.h"
#include "google/protobuf/any.pb.h"
#include "google/rpc/error_details.pb.h"

namespace holdfast {
namespace {

constexpr char kDetailsUrl[] = "holdfast/google.rpc.Status";
constexpr char kForeignCodeUrl[] = "holdfast/foreign-code";

absl::Status Make(int code, const std::string& message, const std::string& details) {
  if (code == 0) return absl::OkStatus();
  absl::Status status(static_cast<absl::StatusCode>(code), message);
  if (!details.empty()) status.SetPayload(kDetailsUrl, absl::Cord(details));
  return status;
}

}  // namespace

absl::Status FromGrpc(const grpc::Status& status) { return FromGrpcAt("the endpoint", status); }

absl::Status FromGrpcAt(const std::string& endpoint, const grpc::Status& status) {
  if (status.ok()) return absl::OkStatus();
  absl::Status plain = Make(status.error_code(), status.error_message(), status.error_details());
  if (!DetailsOf(plain).reason.empty()) return plain;
  const std::optional<std::string> response = DescribeForeignResponse(plain);
  if (!response.has_value()) return plain;
  absl::Status foreign(absl::IsUnavailable(plain) ? plain.code() : absl::StatusCode::kUnknown,
                       absl::StrCat(endpoint, " responded, but not as Holdfast (", *response,
                                    "). Check the address, and any proxy in front of it."));
  // Not a temporary: clang 18 and later cannot link gcc's Cord(std::string&&).
  const std::string code = absl::StatusCodeToString(plain.code());
  foreign.SetPayload(kForeignCodeUrl, absl::Cord(code));
  return foreign;
}

bool IsForeign(const absl::Status& status) {
  return status.GetPayload(kForeignCodeUrl).has_value();
}

bool IsMissingRoute(const absl::Status& status) {
  return status.GetPayload(kForeignCodeUrl) == absl::Cord("UNIMPLEMENTED") &&
         !absl::StrContains(status.message(), "(HTTP ");
}

absl::Status FromRpcStatus(const google::rpc::Status& status) {
  return Make(status.code(), status.message(), status.SerializeAsString());
}

grpc::Status ErrorWithReason(grpc::StatusCode code, const char* reason,
                             const std::string& message) {
  google::rpc::Status details;
  details.set_code(code);
  details.set_message(message);
  google::rpc::ErrorInfo info;
  info.set_reason(reason);
  info.set_domain("holdfast");
  details.add_details()->PackFrom(info);
  return {code, message, details.SerializeAsString()};
}

ErrorDetails DetailsOf(const absl::Status& status) {
  ErrorDetails details;
  const auto payload = status.GetPayload(kDetailsUrl);
  google::rpc::Status rich;
  if (!payload.has_value() || !rich.ParseFromString(std::string(*payload))) return details;
  for (const google::protobuf::Any& any : rich.details()) {
    google::rpc::ErrorInfo info;
    google::rpc::RetryInfo retry;
    if (any.UnpackTo(&info)) {
      if (!info.domain().empty() && info.domain() != "holdfast") continue;
      details.reason = info.reason();
      if (info.metadata().count("warning") > 0) details.warning = info.metadata().at("warning");
    } else if (any.UnpackTo(&retry)) {
      details.retry_after = FromProto(retry.retry_delay());
    }
  }
  return details;
}

bool NothingWasDone(const absl::Status& status) {
  return (absl::IsUnavailable(status) || absl::IsResourceExhausted(status) ||
          absl::IsInvalidArgument(status) || absl::IsUnimplemented(status) ||
          IsRejectedWarning(status)) &&
         !DetailsOf(status).reason.empty();
}

bool IsPassing(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsUnknown(status) || absl::IsCancelled(status) ||
         (absl::IsDataLoss(status) && DetailsOf(status).reason == "DATA_DAMAGED") ||
         (absl::IsResourceExhausted(status) &&
          DetailsOf(status).retry_after > absl::ZeroDuration());
}

bool IsOutboxFull(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && DetailsOf(status).reason == "OUTBOX_FULL";
}

bool IsQueueFull(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && DetailsOf(status).reason.starts_with("QUEUE_FULL_");
}

bool IsRejectedWarning(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && DetailsOf(status).reason == "WARNING_REJECTED";
}

}  // namespace holdfast
