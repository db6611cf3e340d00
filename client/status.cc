#include "client/status.h"

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "client/duration.h"
#include "google/protobuf/any.pb.h"
#include "google/rpc/error_details.pb.h"

namespace holdfast {
namespace {

constexpr char kDetailsUrl[] = "holdfast/google.rpc.Status";

absl::Status Make(int code, const std::string& message, const std::string& details) {
  if (code == 0) return absl::OkStatus();
  absl::Status status(static_cast<absl::StatusCode>(code), message);
  if (!details.empty()) status.SetPayload(kDetailsUrl, absl::Cord(details));
  return status;
}

}  // namespace

absl::Status FromGrpc(const grpc::Status& status) {
  // gRPC turns some HTTP/2 error codes into statuses that read like a refusal by the server.
  const grpc::StatusCode code = status.error_code();
  if ((code == grpc::INTERNAL || code == grpc::RESOURCE_EXHAUSTED ||
       code == grpc::PERMISSION_DENIED) &&
      status.error_details().empty() && absl::StrContains(status.error_message(), "RST_STREAM")) {
    return absl::UnknownError(status.error_message());
  }
  return Make(code, status.error_message(), status.error_details());
}

absl::Status FromRpcStatus(const google::rpc::Status& status) {
  return Make(status.code(), status.message(), status.SerializeAsString());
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
          absl::IsInvalidArgument(status) || IsRejectedWarning(status)) &&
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

bool IsRejectedWarning(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && DetailsOf(status).reason == "WARNING_REJECTED";
}

}  // namespace holdfast
