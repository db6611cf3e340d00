// The first byte of a request between nodes. FORMAT.md has the rest.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_REQUEST_KIND_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_REQUEST_KIND_H_

#include <cstdint>
#include <string_view>

namespace holdfast {

// Below kQuery, the byte is the version of a forwarded command. A node refuses a kind that it
// does not know as a command of an unknown version.
enum class RequestKind : uint8_t {
  kQuery = 16,
  kProspect = 17,  // what a reserve could get now
  kJobWait = 18,
  kCancelWait = 19,
  kWatch = 24,
  kCancelWatch = 25,
  kNotices = 26,  // from the leader to a holder's node
  kDetour = 31,   // for another node, or from one that has no direct link
  kPing = 32,     // from here on, for the node and not for a shard
  kTables = 33,
  kAilments = 34,
  kSyncDisk = 35,
  kReport = 36,
};

inline bool IsRequestOfKind(std::string_view request, RequestKind first, RequestKind last) {
  if (request.empty()) return false;
  const auto kind = static_cast<RequestKind>(request.front());
  return kind >= first && kind <= last;
}
inline bool IsNodeRequest(std::string_view request) {
  return IsRequestOfKind(request, RequestKind::kPing, RequestKind::kReport);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_REQUEST_KIND_H_
