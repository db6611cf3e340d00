// The ids and handles that clients get. Every node of a cluster makes and reads the same ones.
//
// Clients keep them across upgrades, so their formats must stay readable.
//
// Thread-safety: immutable values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_HANDLES_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_HANDLES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/command.h"

namespace holdfast::sqs {

struct Receipt {
  LeaseRef lease = {};
  LogTime received = {};
};

class MessageHandles {
 public:
  explicit MessageHandles(std::string_view cluster_id);

  // A UUID.
  std::string MessageIdOf(JobId job) const;

  // In base64url:  version | job, token, time (varints) | checksum (8 bytes)
  //
  // The checksum also covers the cluster and the queue. It catches mistakes, and is no signature:
  // permissions decide who may settle a queue's jobs.
  std::string HandleOf(const Receipt& receipt, std::string_view queue) const;
  // nullopt if the handle is malformed, or belongs to another queue or cluster.
  std::optional<Receipt> ReceiptOf(std::string_view handle, std::string_view queue) const;

 private:
  uint64_t seed_;
};

struct MoveHandle {
  std::string task = {};
  std::string source_arn = {};
};

// JSON in base64, as in SQS. REQUIRES: IsEntryId(handle.task), and the ARN is valid.
std::string EncodeMoveHandle(const MoveHandle& handle);
// nullopt unless the result meets those requirements.
std::optional<MoveHandle> DecodeMoveHandle(std::string_view text);

// A NextToken holds the last queue of its page.
std::string EncodeNextToken(std::string_view queue);
std::optional<std::string> DecodeNextToken(std::string_view token);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_HANDLES_H_
