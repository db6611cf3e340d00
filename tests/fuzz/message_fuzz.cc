// Any bytes as each gRPC request that becomes a command, and as a page token. A request that passes
// the frontend's checks must give a command that every replica can decode.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "proto/holdfast/basic/v1/basic.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "proto/methods.h"
#include "server/api/message_batch.h"
#include "server/api/message_complete.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_queue.h"
#include "server/api/message_settle.h"
#include "server/auth/request_fields.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "server/services/basic/basic_messages.h"

namespace holdfast {
namespace {

template <class Request>
void FuzzCommand(Request request, const std::string& bytes) {
  if (!request.ParseFromString(bytes)) return;
  CHECK(auth::ArgumentsOf(request).find('\n') == std::string::npos);
  if constexpr (std::is_same_v<Request, v1::UpdateQueueDefaultsRequest>) {
    if (!request.has_retry_policy()) return;  // ToCommand requires one.
  }
  if constexpr (requires(Command * out) { ToCommand(request, out); }) {
    Command command;
    if (ToCommand(request, &command) == nullptr) CHECK(DecodeCommand(EncodeCommand(command)).ok());
  }
}

void FuzzEnqueue(const std::string& bytes) {
  v1::EnqueueRequest request;
  std::optional<EnqueueEncoder> encoder;
  if (!request.ParseFromString(bytes) || EncodeEnqueue(request, 1024, &encoder) != nullptr) return;
  CHECK(auth::QueuesIn(request, "queue") == auth::QueueNames{request.queue()});
  CHECK(DecodeCommand(std::move(*encoder).Finish()).ok());
}

void FuzzComplete(const std::string& bytes) {
  v1::CompleteRequest request;
  EncodedParts parts;
  Command command;
  if (!request.ParseFromString(bytes) || ToCommand(request, 1024, &parts, &command) != nullptr)
    return;
  CHECK(DecodeCommand(EncodeCommand(command)).ok());
}

void CheckSettlement(const BasicSettlement& settlement) {
  const BasicLease& lease = settlement.lease;
  const NotifyHolderCommand notify = {{lease.ref}, lease.holder};
  CHECK(DecodeCommand(EncodeCommand({.request = {}, .body = settlement.body})).ok());
  CHECK(DecodeCommand(EncodeCommand({.request = {}, .body = notify})).ok());
  const std::string text = BasicLeaseText(lease);
  BasicLease again;
  CHECK(ParseBasicLease(text, &again) == nullptr);
  CHECK(again.holder == lease.holder && again.ref.job == lease.ref.job);
}

template <class Request>
void FuzzBasicEnqueue(const std::string& bytes) {
  Request request;
  std::optional<EnqueueEncoder> encoder;
  if (request.ParseFromString(bytes) &&
      EncodeEnqueue(request, {.body_bytes_max = 1024}, &encoder) == nullptr) {
    CHECK(DecodeCommand(std::move(*encoder).Finish()).ok());
  }
}

void CheckSubscription(const basic::v1::ReserveRequest& request) {
  BasicSubscription subscription;
  if (ToSubscription(request, &subscription) != nullptr) return;
  CHECK(subscription.slots >= 1 && subscription.slots <= kItemsPerCommandMax);
  const Holder& previous = subscription.previous;
  CHECK(previous.none() == request.previous_call().empty());
  if (previous.none()) return;
  // A key names only a basic call, and never the holder of its abandoned or reported leases.
  CHECK(previous.can_be_taken_over() && previous == previous.Original());
  LeaseRefs leases = subscription.leases;
  leases.resize(std::min<size_t>(leases.size(), kItemsPerCommandMax));
  const ReportCommand report = {subscription.queues[0], previous, {leases.begin(), leases.end()}};
  const AdoptCommand adopt = {leases, previous, LogDuration::Seconds(1)};
  CHECK(DecodeCommand(EncodeCommand({.request = {}, .body = report})).ok());
  CHECK(DecodeCommand(EncodeCommand({.request = {}, .body = adopt})).ok());
}

void FuzzBasicReserve(const std::string& bytes) {
  basic::v1::ReserveRequest request;
  if (request.ParseFromString(bytes)) CheckSubscription(request);
  // The bytes as a key, because few mutations of its text would change only one of its fields.
  request.Clear();
  request.add_queues("mail");
  request.set_previous_call(absl::WebSafeBase64Escape(bytes));
  CheckSubscription(request);
}

void FuzzBasicApi(const std::string& bytes) {
  FuzzBasicEnqueue<basic::v1::EnqueueRequest>(bytes);
  FuzzBasicEnqueue<basic::v1::EnqueueManyRequest>(bytes);
  FuzzBasicReserve(bytes);
  JobWait wait;
  if (basic::v1::WaitRequest request;
      request.ParseFromString(bytes) && ToJobWait(request, &wait) == nullptr) {
    CHECK(wait.job != JobId() && wait.job.value() < kJobIdEnd && wait.wait <= absl::Hours(1));
  }
  BasicSettlement settlement;
  if (basic::v1::DeleteRequest request;
      request.ParseFromString(bytes) && ToSettlement(request, &settlement) == nullptr) {
    CheckSettlement(settlement);
  }
  if (basic::v1::FailRequest request;
      request.ParseFromString(bytes) && ToSettlement(request, "peer", &settlement) == nullptr) {
    CheckSettlement(settlement);
  }
}

void FuzzMessages(const std::string& bytes) {
  const google::protobuf::LogSilencer silencer;
  FuzzEnqueue(bytes);
  FuzzComplete(bytes);
  FuzzBasicApi(bytes);
  methods::ForEachJobRequest([&bytes](auto request) { FuzzCommand(std::move(request), bytes); });
  std::string queue;
  ParseQueuePageToken(bytes, "", &queue);
  v1::ListBatchesRequest batches;
  batches.set_page_token(QueuePageToken(" batches", bytes));
  BatchListQuery query;
  ToBatchQuery(batches, &query);
  SetKey job;
  ParseJobPageToken(bytes, "mail", JobState::kReady, &job);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::FuzzMessages(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
