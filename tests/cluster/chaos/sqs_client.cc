#include "tests/cluster/chaos/sqs_client.h"

#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "client/client.h"

namespace holdfast::testing {

absl::Status SqsClient::Call(const std::string& action, const nlohmann::json& request,
                             const std::string& invocation_id) {
  const std::string body = request.dump();
  const std::string date = absl::FormatTime("%Y%m%dT%H%M%SZ", absl::Now(), absl::UTCTimeZone());
  absl::Status status = Exchange(absl::StrCat(
      "POST / HTTP/1.1\r\nHost: ", addresses_[node_],
      "\r\nContent-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.", action,
      "\r\nX-Amz-Date: ", date, "\r\nAuthorization: AWS4-HMAC-SHA256 Credential=chaos/",
      date.substr(0, 8), "/us-east-1/sqs/aws4_request, SignedHeaders=host;x-amz-date;x-amz-target",
      ", Signature=", std::string(64, '0'),
      "\r\namz-sdk-invocation-id: ", invocation_id.empty() ? MakeRequestId() : invocation_id,
      "\r\nContent-Length: ", body.size(), "\r\n\r\n", body));
  if (!status.ok()) UseNextNode();
  return status;
}

void SqsClient::UseNextNode() {
  connection_.reset();
  node_ = (node_ + 1) % addresses_.size();
}

absl::Status SqsClient::Exchange(const std::string& request) {
  if (connection_ == nullptr) {
    ASSIGN_OR_RETURN(connection_, BeanstalkConnection::Open(addresses_[node_], absl::Seconds(1)));
    // Otherwise TCP could deliver an abandoned send after its invocation id has been forgotten.
    connection_->DropUnsentAtClose();
  }
  if (!connection_->Send(request)) return absl::UnavailableError("could not send the request");
  const std::string status_line = connection_->ReadLine().value_or("");
  size_t size_bytes = 0;
  for (std::string line = status_line; !line.empty(); line = connection_->ReadLine().value_or("")) {
    if (!absl::StartsWithIgnoreCase(line, "content-length:")) continue;
    if (!absl::SimpleAtoi(line.substr(line.find(':') + 1), &size_bytes)) connection_->Reset();
  }
  const std::optional<std::string> body = connection_->ReadBytes(size_bytes);
  if (!body.has_value() || connection_->broken()) return absl::UnavailableError("no answer");
  if (absl::StartsWith(status_line, "HTTP/1.1 4")) return absl::FailedPreconditionError(*body);
  answer_ = nlohmann::json::parse(body->empty() ? std::string("{}") : *body, nullptr,
                                  /*allow_exceptions=*/false);
  if (absl::StartsWith(status_line, "HTTP/1.1 200") && answer_.is_object()) return absl::OkStatus();
  return absl::UnknownError(absl::StrCat(status_line, ": ", *body));
}

}  // namespace holdfast::testing
