// Writes a leased job as a message, whichever protocol it came from.
//
// A body that SQS cannot carry is written in base64. The attribute kBodyEncoding then says so, even
// if the receiver has asked for no attributes.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_RECEIVED_MESSAGE_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_RECEIVED_MESSAGE_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/sqs/handles.h"
#include "server/frontend/sqs/wire/errors.h"
#include "server/frontend/sqs/wire/parameters.h"
#include "server/frontend/sqs/wire/response_writer.h"

namespace holdfast::sqs {

inline constexpr Attribute kBodyEncoding = {"holdfast.body-encoding", "base64", "String"};

// The attributes that a receiver asks for. It owns the names, so a long poll can free its request.
class AttributeFilter {
 public:
  static constexpr size_t kNamesMax = 128;  // of each list

  // Unknown names match nothing.
  std::optional<Error> Read(const Field& request);

  bool WantsSystem(std::string_view name) const;
  bool WantsOwn(std::string_view name) const;
  bool wants_any_system() const { return !system_names_.empty(); }

 private:
  std::vector<std::string> system_names_;
  std::vector<std::string> own_patterns_;
};

struct ReceiveContext {
  const AttributeFilter* filter = nullptr;
  const MessageHandles* handles = nullptr;
  std::string_view arn_prefix = {};  // an ARN without the queue's name
  std::string_view account = {};     // the SenderId of jobs that name no sender
  LogDuration wall_shift = {};
};

// Adds an item to the open list. DATA_LOSS if the payload is damaged.
absl::Status WriteReceivedMessage(const Grant& grant, std::string_view payload,
                                  const ReceiveContext& context, ResponseWriter* out);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_RECEIVED_MESSAGE_H_
