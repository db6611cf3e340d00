#include "server/engine/routing/forward/forward_codec.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/coding.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/outcome_codec.h"

namespace holdfast {
namespace {

using field_codec::Put;
using field_codec::Read;
using field_codec::ReadCount;
using field_codec::ReadFlags;

constexpr uint8_t kVersion = 1;
constexpr uint8_t kChainedVersion = 2;  // of requests only
constexpr uint8_t kPlacedVersion = 3;
// A leader of version 0.5.0 rejects a command with a request id unless kSlotKept is set.
enum RequestFlag : uint8_t { kRepeated = 1, kSlotKept = 2 };
// Of the longest identity that may be added to a command.
constexpr size_t kIdentityBytesMax = 3 * field_codec::kVarintBytesMax;
constexpr size_t kLinkBytesMax = 4 * field_codec::kVarintBytesMax;  // with the asker

// The statuses that an Engine answers (engine.h), by their numbers in google.rpc.Code.
bool IsEngineStatus(uint8_t code) {
  switch (static_cast<absl::StatusCode>(code)) {
    case absl::StatusCode::kOk:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kResourceExhausted:
    case absl::StatusCode::kUnimplemented:
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDataLoss:
      return true;
    default:
      return false;
  }
}

bool ReadChainLink(ByteReader* in, ChainLink* link) {
  return Read(in, &link->sender) && Read(in, &link->chain) && link->chain != 0 &&
         Read(in, &link->position);
}

// A request that is in no chain has a link of zeros.
bool ReadAskerAndLink(ByteReader* in, NodeId* asker, ChainLink* link) {
  return field_codec::ReadEach(in, asker, &link->sender, &link->chain, &link->position) &&
         *asker != NodeId() && (link->chain != 0 || (link->sender == 0 && link->position == 0));
}

bool ReadReplyVersion(ByteReader* in, LogTime* now, ShardFacts* facts) {
  uint8_t version = 0;
  if (!in->Fixed8(&version)) return false;
  if (version != kPlacedVersion) return version == kVersion;
  uint8_t level = 0;
  if (!in->Fixed8(&level) || level == 0) return false;
  facts->level = FeatureLevel(level);
  return Read(in, &facts->lost_incarnation) && facts->lost_incarnation < kNeverLost &&
         Read(in, now);
}

bool ReadReply(ByteReader* in, const std::shared_ptr<const std::string>& owner,
               ExecuteResult* result) {
  uint8_t code = 0;
  std::string_view message;
  uint64_t retry_micros = 0;
  std::string_view outcome;
  uint64_t payloads = 0;
  if (!in->Fixed8(&code) || !IsEngineStatus(code) || !in->Bytes(&message) ||
      !Read(in, &retry_micros) || retry_micros > INT64_MAX || !Read(in, &result->as_of) ||
      !in->Bytes(&outcome)) {
    return false;
  }
  result->status = absl::Status(static_cast<absl::StatusCode>(code),
                                absl::string_view(message.data(), message.size()));
  result->retry_after = absl::Microseconds(static_cast<int64_t>(retry_micros));
  absl::StatusOr<Outcome> decoded = DecodeOutcome(outcome);
  if (!decoded.ok()) return false;
  result->outcome = *std::move(decoded);
  if (!ReadCount(in, kItemsPerCommandMax, 1, &payloads)) return false;
  if (payloads != result->outcome.grants.size()) return false;
  result->payloads.resize(payloads);
  for (PayloadRef& payload : result->payloads) {
    if (!in->Bytes(&payload.bytes)) return false;
    payload.owner = owner;
  }
  return in->Done();
}

}  // namespace

std::string EncodeForwardRequest(bool repeated, std::string_view command,
                                 const RequestIdentity& session, const ChainLink& link,
                                 NodeId asker) {
  std::string bytes;
  bytes.reserve(2 + kLinkBytesMax + kIdentityBytesMax + command.size());
  const bool is_placed = asker != NodeId();
  const uint8_t unplaced_version = link.chain == 0 ? kVersion : kChainedVersion;
  PutFixed8(&bytes, is_placed ? kPlacedVersion : unplaced_version);
  PutFixed8(&bytes, static_cast<uint8_t>((repeated ? kRepeated : 0) | kSlotKept));
  if (is_placed) Put(&bytes, asker);
  if (is_placed || link.chain != 0) {
    Put(&bytes, link.sender);
    Put(&bytes, link.chain);
    Put(&bytes, link.position);
  }
  if (session.has_session() && !HasRequestIdentity(command)) {
    AppendWithSession(&bytes, command, session);
  } else {
    bytes.append(command);
  }
  return bytes;
}

absl::StatusOr<ForwardRequest> DecodeForwardRequest(std::string_view bytes) {
  ByteReader in(bytes);
  uint8_t version = 0;
  uint8_t flags = 0;
  ChainLink link;
  NodeId asker;
  const bool is_valid =
      in.Fixed8(&version) && ReadFlags(&in, kRepeated | kSlotKept, &flags) &&
      (version == kVersion || (version == kChainedVersion && ReadChainLink(&in, &link)) ||
       (version == kPlacedVersion && ReadAskerAndLink(&in, &asker, &link)));
  if (!is_valid) {
    return absl::DataLossError(
        absl::StrCat("a forwarded request of ", bytes.size(), " bytes is not of version 1 to 3"));
  }
  return ForwardRequest{.repeated = (flags & kRepeated) != 0,
                        .command = bytes.substr(bytes.size() - in.remaining()),
                        .link = link,
                        .asker = asker};
}

std::string EncodeForwardReply(const ExecuteResult& result, const ShardFacts& facts) {
  auto code = static_cast<uint8_t>(result.status.code());
  if (!IsEngineStatus(code)) code = static_cast<uint8_t>(absl::StatusCode::kUnknown);
  CHECK_EQ(result.payloads.size(), result.outcome.grants.size());
  std::string outcome;
  AppendOutcome(&outcome, result.outcome);
  size_t size = 80 + result.status.message().size() + outcome.size();
  for (const PayloadRef& payload : result.payloads) {
    size += field_codec::kVarintBytesMax + payload.bytes.size();
  }
  std::string bytes;
  bytes.reserve(size);
  if (facts.level == FeatureLevel()) {
    PutFixed8(&bytes, kVersion);
  } else {
    PutFixed8(&bytes, kPlacedVersion);
    PutFixed8(&bytes, static_cast<uint8_t>(facts.level.value()));
    field_codec::PutEach(&bytes, facts.lost_incarnation, result.now);
  }
  PutFixed8(&bytes, code);
  PutBytes(&bytes, std::string(result.status.message()));
  Put(&bytes, static_cast<uint64_t>(absl::ToInt64Microseconds(result.retry_after)));
  Put(&bytes, result.as_of);
  PutBytes(&bytes, outcome);
  Put(&bytes, result.payloads.size());
  for (const PayloadRef& payload : result.payloads) PutBytes(&bytes, payload.bytes);
  return bytes;
}

absl::StatusOr<ExecuteResult> DecodeForwardReply(std::shared_ptr<const std::string> bytes,
                                                 ShardFacts* facts) {
  absl::StatusOr<ExecuteResult> result(absl::in_place);
  ByteReader in(*bytes);
  ShardFacts told;
  if (!ReadReplyVersion(&in, &result->now, &told) || !ReadReply(&in, bytes, &*result)) {
    return absl::DataLossError(absl::StrCat("a reply of ", bytes->size(),
                                            " bytes: malformed at byte ",
                                            bytes->size() - in.remaining()));
  }
  if (facts != nullptr) *facts = told;
  return result;
}

}  // namespace holdfast
