#include "server/cluster/peers/snapshot_receiver.h"

#include <utility>

#include "base/check.h"
#include "replication/transport/message_codec.h"

namespace holdfast {
namespace {

constexpr char kSuperseded[] = "a later leader is sending its state";

}  // namespace

void SnapshotReceiver::OnPart(NodeId from, SnapshotPart part, std::shared_ptr<void> credit) {
  CHECK(parts_.executor->IsCurrent());
  absl::StatusOr<SnapshotPartHeader> header = DecodePartHeader(part.header);
  if (!header.ok()) return;  // the sender loses patience
  if (parts_.is_wanted && !parts_.is_wanted(part.shard)) {
    receptions_.erase(part.shard);
    return Refuse(from, part.shard, header->transfer,
                  "this node is not to have the shard, or has no room for it");
  }
  if (header->kind == SnapshotPartHeader::Kind::kBegin) {
    return Begin(from, part.shard, *std::move(header));
  }
  const ShardId shard = part.shard;
  const auto it = receptions_.find(shard);
  if (it == receptions_.end() || part.data == nullptr) return;
  if (it->second.from != from || it->second.transfer != header->transfer) return;
  Add(&it->second, shard, std::move(part), std::move(credit));
}

SnapshotReceiver::Reception* SnapshotReceiver::Find(ShardId shard, TryNumber number) {
  const auto it = receptions_.find(shard);
  return it == receptions_.end() || it->second.number != number ? nullptr : &it->second;
}

bool SnapshotReceiver::TakeDelivered(NodeId from, ShardId shard, const std::string& key) {
  const auto it = delivered_.find(shard);
  if (it == delivered_.end()) return false;
  const bool same = it->second.from == from && it->second.key == key;
  delivered_.erase(it);
  return same;
}

bool SnapshotReceiver::MakeWay(NodeId from, ShardId shard, Term term) {
  const auto it = receptions_.find(shard);
  if (it == receptions_.end() || it->second.from == from) return true;
  const Reception& other = it->second;
  if (term < other.message.message.term) return false;
  Refuse(other.from, shard, other.transfer, kSuperseded);
  return true;
}

void SnapshotReceiver::Begin(NodeId from, ShardId shard, SnapshotPartHeader header) {
  absl::StatusOr<PeerEnvelope> envelope = DecodeFromBytes(header.message);
  if (!envelope.ok() || envelope->shard != shard || envelope->message.snapshot == nullptr) return;
  if (!MakeWay(from, shard, envelope->message.term)) {
    return Refuse(from, shard, header.transfer, kSuperseded);
  }
  if (TakeDelivered(from, shard, header.key)) {
    return parts_.answer(
        from, shard,
        Encode(SnapshotAnswer{
            .kind = SnapshotAnswer::Kind::kDone, .transfer = header.transfer, .text = {}}));
  }
  const bool timed = receptions_.count(shard) > 0;
  Reception& reception = receptions_[shard];
  if (reception.staged == nullptr || reception.from != from || reception.key != header.key) {
    reception = Reception();
    absl::StatusOr<std::shared_ptr<StagedState>> staged =
        parts_.stage(shard, *envelope->message.snapshot);
    if (!staged.ok()) {
      receptions_.erase(shard);
      return Refuse(from, shard, header.transfer, std::string(staged.status().message()));
    }
    reception.staged = *std::move(staged);
  }
  reception.from = from;
  reception.transfer = header.transfer;
  reception.number = TryNumber(++tries_);
  reception.key = std::move(header.key);
  reception.message = {.message = std::move(envelope->message),
                       .wall_micros = envelope->wall_micros};
  reception.used_micros = parts_.executor->MonotonicMicros();
  if (!timed) DropWhenIdle(shard);
  // Behind the additions of an earlier try.
  parts_.reader(shard)->Post([this, shard, number = reception.number, staged = reception.staged] {
    const bool complete = staged->complete();
    std::string cursor = complete ? std::string() : staged->next();
    parts_.executor->Post([this, shard, number, complete, cursor = std::move(cursor)]() mutable {
      if (complete) return OnAdded(shard, number, {.status = absl::OkStatus(), .complete = true});
      const Reception* const found = Find(shard, number);
      if (found == nullptr) return;
      Answer(*found, shard, SnapshotAnswer::Kind::kGoOn, std::move(cursor));
    });
  });
}

void SnapshotReceiver::Add(Reception* reception, ShardId shard, SnapshotPart part,
                           std::shared_ptr<void> credit) {
  reception->used_micros = parts_.executor->MonotonicMicros();
  parts_.reader(shard)->Post([this, shard, number = reception->number, staged = reception->staged,
                              data = std::move(part.data), credit = std::move(credit)]() mutable {
    Added added;
    added.status = staged->Add({.data = *data, .next = {}, .last = false});
    added.complete = staged->complete();
    credit.reset();
    parts_.executor->Post(
        [this, shard, number, added = std::move(added)] { OnAdded(shard, number, added); });
  });
}

void SnapshotReceiver::OnAdded(ShardId shard, TryNumber number, const Added& added) {
  Reception* const reception = Find(shard, number);
  if (reception == nullptr) return;
  if (added.status.ok() && !added.complete) {
    return Answer(*reception, shard, SnapshotAnswer::Kind::kTaken);
  }
  Reception whole = std::move(receptions_.extract(shard).mapped());
  if (!added.status.ok()) {
    return Refuse(whole.from, shard, whole.transfer, std::string(added.status.message()));
  }
  Answer(whole, shard, SnapshotAnswer::Kind::kDone);
  delivered_[shard] = {.from = whole.from, .key = std::move(whole.key)};
  parts_.received(shard, std::move(whole.message), std::move(whole.staged));
}

void SnapshotReceiver::Answer(const Reception& reception, ShardId shard, SnapshotAnswer::Kind kind,
                              std::string text) {
  parts_.answer(reception.from, shard,
                Encode(SnapshotAnswer{
                    .kind = kind, .transfer = reception.transfer, .text = std::move(text)}));
}

void SnapshotReceiver::Refuse(NodeId to, ShardId shard, TransferId transfer, std::string why) {
  parts_.answer(
      to, shard,
      Encode(SnapshotAnswer{
          .kind = SnapshotAnswer::Kind::kFailed, .transfer = transfer, .text = std::move(why)}));
}

void SnapshotReceiver::DropWhenIdle(ShardId shard) {
  const auto it = receptions_.find(shard);
  if (it == receptions_.end()) return;
  const int64_t at = it->second.used_micros + options_.idle_micros;
  if (parts_.executor->MonotonicMicros() >= at) {
    receptions_.erase(it);
    return;
  }
  parts_.executor->RunAt(at, [this, shard] { DropWhenIdle(shard); });
}

}  // namespace holdfast
