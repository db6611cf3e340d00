#include "server/engine/routing/forward/watch_codec.h"

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

constexpr uint8_t kWatchEnded = 1;
constexpr uint64_t kWatchSetAside = uint64_t{1} << 32;  // added to a number of jobs
constexpr size_t kNoticedLeaseBytesMin = 5;

void PutWatchedQueues(std::string* out, const std::vector<WatchedQueue>& queues) {
  CHECK_LE(queues.size(), kQueuesPerWatchMessageMax);
  PutVarint(out, queues.size());
  for (const WatchedQueue& each : queues) {
    PutBytes(out, each.queue);
    PutVarint(out, each.jobs + (each.set_aside ? kWatchSetAside : 0));
  }
}

bool ReadWatchedQueues(ByteReader* in, std::vector<WatchedQueue>* queues) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, kQueuesPerWatchMessageMax, 2, &count)) return false;
  queues->resize(count);
  for (WatchedQueue& each : *queues) {
    std::string_view name;
    uint64_t jobs = 0;
    if (!in->Bytes(&name) || name.size() > kQueueNameBytesMax || !in->Varint(&jobs) ||
        jobs >= 2 * kWatchSetAside) {
      return false;
    }
    each = {std::string(name), static_cast<uint32_t>(jobs), jobs >= kWatchSetAside};
  }
  return true;
}

bool ReadWatchKind(ByteReader* in, RequestKind kind) {
  uint8_t byte = 0;
  return in->Fixed8(&byte) && byte == static_cast<uint8_t>(kind);
}

bool ReadWatchRequest(ByteReader* in, WatchRequest* request) {
  if (!ReadWatchKind(in, request->is_cancel ? RequestKind::kCancelWatch : RequestKind::kWatch) ||
      !field_codec::ReadEach(in, &request->node, &request->epoch) || request->node == NodeId()) {
    return false;
  }
  return request->is_cancel ||
         (in->Varint(&request->sequence) && ReadWatchedQueues(in, &request->changes));
}

bool ReadLeaseNotice(ByteReader* in, LeaseNotice* notice) {
  uint64_t count = 0;
  if (!ReadWatchKind(in, RequestKind::kNotices) ||
      !field_codec::ReadEach(in, &notice->node, &notice->lost_incarnation) ||
      notice->node == NodeId() || notice->lost_incarnation >= kNeverLost ||
      !field_codec::ReadCount(in, kLeasesPerNoticeMax, kNoticedLeaseBytesMin, &count)) {
    return false;
  }
  notice->leases.resize(count);
  for (EndedLease& lease : notice->leases) {
    lease.holder.node = notice->node;
    if (!field_codec::ReadEach(in, &lease.job, &lease.token, &lease.holder.incarnation,
                               &lease.holder.n) ||
        !field_codec::ReadEnum(in, EndedLease::Why::kSettledLate, &lease.why)) {
      return false;
    }
  }
  return true;
}

absl::Status MalformedWatchMessage(const char* what, std::string_view bytes, const ByteReader& in) {
  return absl::DataLossError(absl::StrCat(what, " of ", bytes.size(), " bytes: malformed at byte ",
                                          bytes.size() - in.remaining()));
}

}  // namespace

std::string EncodeWatchRequest(const WatchRequest& request) {
  std::string bytes;
  field_codec::PutEnum(&bytes, request.is_cancel ? RequestKind::kCancelWatch : RequestKind::kWatch);
  field_codec::PutEach(&bytes, request.node, request.epoch);
  if (request.is_cancel) return bytes;
  PutVarint(&bytes, request.sequence);
  PutWatchedQueues(&bytes, request.changes);
  return bytes;
}

absl::StatusOr<WatchRequest> DecodeWatchRequest(std::string_view bytes) {
  ByteReader in(bytes);
  WatchRequest request;
  request.is_cancel = IsRequestOfKind(bytes, RequestKind::kCancelWatch, RequestKind::kCancelWatch);
  if (!ReadWatchRequest(&in, &request) || !in.Done()) {
    return MalformedWatchMessage("a watch", bytes, in);
  }
  return request;
}

std::string EncodeWatchReply(const WatchReply& reply) {
  std::string bytes;
  field_codec::PutEnum(&bytes, RequestKind::kWatch);
  PutFixed8(&bytes, reply.is_ended ? kWatchEnded : 0);
  PutWatchedQueues(&bytes, reply.offers);
  return bytes;
}

absl::StatusOr<WatchReply> DecodeWatchReply(std::string_view bytes) {
  ByteReader in(bytes);
  WatchReply reply;
  uint8_t flags = 0;
  if (!ReadWatchKind(&in, RequestKind::kWatch) ||
      !field_codec::ReadFlags(&in, kWatchEnded, &flags) || !ReadWatchedQueues(&in, &reply.offers) ||
      !in.Done()) {
    return MalformedWatchMessage("the reply to a watch", bytes, in);
  }
  reply.is_ended = flags == kWatchEnded;
  return reply;
}

std::string EncodeLeaseNotice(const LeaseNotice& notice) {
  CHECK_LE(notice.leases.size(), kLeasesPerNoticeMax);
  std::string bytes;
  field_codec::PutEnum(&bytes, RequestKind::kNotices);
  field_codec::PutEach(&bytes, notice.node, notice.lost_incarnation);
  PutVarint(&bytes, notice.leases.size());
  for (const EndedLease& lease : notice.leases) {
    field_codec::PutEach(&bytes, lease.job, lease.token, lease.holder.incarnation, lease.holder.n);
    field_codec::PutEnum(&bytes, lease.why);
  }
  return bytes;
}

absl::StatusOr<LeaseNotice> DecodeLeaseNotice(std::string_view bytes) {
  ByteReader in(bytes);
  LeaseNotice notice;
  if (!ReadLeaseNotice(&in, &notice) || !in.Done()) {
    return MalformedWatchMessage("a notice", bytes, in);
  }
  return notice;
}

}  // namespace holdfast
