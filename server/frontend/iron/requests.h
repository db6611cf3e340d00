// The bodies of the requests about messages, with IronMQ's limits.
//
// Errors: INVALID_ARGUMENT, which names the field.
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_REQUESTS_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_REQUESTS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/net/http/http_message.h"

namespace holdfast::iron {

// Of one reserve, peek or delete.
inline constexpr uint32_t kMessagesMax = 100;
inline constexpr int64_t kTimeoutSecondsMax = 86'400;

// Both commands require their queue.
absl::StatusOr<EnqueueEncoder> EncodePost(std::string_view json, std::string_view queue,
                                          size_t body_bytes_max);
absl::StatusOr<EnqueueEncoder> EncodeWebhook(const HttpRequest& request, std::string_view queue,
                                             size_t body_bytes_max);

struct ReserveBody {
  uint32_t count = 1;
  LogDuration timeout = {};  // 0: each message's own
  absl::Duration wait = {};
  bool deletes = false;
};
absl::StatusOr<ReserveBody> ParseReserve(std::string_view json);

// A message that a request wants to change.
struct MessageRef {
  std::optional<JobId> job = std::nullopt;  // nullopt: no message has such an id
  // nullopt: the request has no reservation id. 0, which no lease has: it is not this message's.
  std::optional<LeaseToken> token = std::nullopt;
  std::string subscriber = {};  // not empty: acknowledges a push. Then there is a token
  uint32_t mark = 0;            // not 0: the reservation id is a push's

  bool operator==(const MessageRef&) const = default;
};
using MessageRefs = absl::InlinedVector<MessageRef, 1>;

// The text is part of the protocol.
inline constexpr char kReservationRequired[] = "A reservation_id is required";

absl::StatusOr<MessageRef> ParseDelete(std::string_view json, std::string_view id);
// Without repeats. nullopt: the body has no `ids`, so it clears the queue.
absl::StatusOr<std::optional<MessageRefs>> ParseDeleteMany(std::string_view json);

struct LeaseBody {
  MessageRef message = {};  // has a token
  LogDuration span = {};    // the timeout of a touch, or the delay of a release. 0: none
};
absl::StatusOr<LeaseBody> ParseTouch(std::string_view json, std::string_view id);
absl::StatusOr<LeaseBody> ParseRelease(std::string_view json, std::string_view id);

// OK if the body is empty or an object. For requests that take nothing from it.
absl::Status CheckUnusedBody(std::string_view json);

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_REQUESTS_H_
