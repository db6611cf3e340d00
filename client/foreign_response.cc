#include "client/foreign_response.h"

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/printable.h"

namespace holdfast {
namespace {

constexpr size_t kForeignTextBytesMax = 100;

bool MentionsAny(const absl::Status& status, std::initializer_list<const char*> texts) {
  return std::ranges::any_of(
      texts, [&](const char* text) { return status.message().find(text) != std::string::npos; });
}

// From rpc/ and server/net/http2/.
bool IsFromNodeTransport(const absl::Status& status) {
  return MentionsAny(
      status,
      {"This node has no such ", "Too many connections.", "The node is about to stop.",
       "The node is overloaded.", "The node ended the call ",
       "This method requires a node certificate", "The request is malformed, or ",
       "The metadata has ", "The call ended ", "The grpc-", "A message cannot be decompressed.",
       "A message's compression flag ", "The rest of a message ", "This port serves gRPC"});
}

bool IsFromThisProcess(const absl::Status& status) {
  // Envoy quotes the errors of its own connections.
  if (MentionsAny(status, {"upstream connect error", "RST_STREAM"})) return false;
  if (absl::IsCancelled(status)) return true;
  if (absl::IsDeadlineExceeded(status)) return MentionsAny(status, {"Deadline Exceeded"});
  if (absl::IsUnavailable(status)) {
    return IsClosedByPeer(status) ||
           MentionsAny(status,
                       {"failed to connect", "connections to all backends", "Connection timed out",
                        "No route to host", "Network is unreachable", "recvmsg", "sendmsg",
                        "Transport closed", "GOAWAY", "keepalive", "ping timeout", "DNS resolution",
                        "errors resolving", "empty address list", "Secure read failed",
                        "Cancelling all calls"});
  }
  return MentionsAny(status, {"message larger than max", "Failed to serialize", "to-be-sent ",
                              "Invalid credentials.", "client channel"});
}

// Newer versions of gRPC read four characters of a page as a length, which is then at least 2^29.
bool IsTextReadAsLength(const std::string& message) {
  constexpr std::string_view kTooLarge = "Received message larger than max (";
  const size_t at = message.find(kTooLarge);
  return at != std::string::npos &&
         std::strtoull(&message[at + kTooLarge.size()], nullptr, 10) >= (1U << 29);
}

}  // namespace

std::optional<std::string> DescribeForeignResponse(const absl::Status& bare) {
  constexpr std::string_view kHttpStatus = "Received http2 header with status: ";
  const std::string message(bare.message());
  if (const size_t at = message.find(kHttpStatus); at != std::string::npos) {
    return "HTTP " + Printable(message.substr(at + kHttpStatus.size(), 3));
  }
  if (MentionsAny(bare, {"an http1.x server"})) return "HTTP/1";
  if (IsTextReadAsLength(message)) return "a web page";
  if (bare.ok() || IsFromNodeTransport(bare) || IsFromThisProcess(bare)) return std::nullopt;
  return absl::StrCat("gRPC status ", bare.raw_code(), message.empty() ? "" : ": ",
                      Printable(message.substr(0, kForeignTextBytesMax)));
}

bool IsClosedByPeer(const absl::Status& status) {
  return absl::IsUnavailable(status) &&
         MentionsAny(status,
                     {"Socket closed", "Connection reset", "Broken pipe", "Handshake read failed"});
}

}  // namespace holdfast
