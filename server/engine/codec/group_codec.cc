#include "server/engine/codec/group_codec.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/row_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kGroupRowVersion = 1;

enum GroupRowFlag : uint8_t {
  kGroupHasWake = 1,
  kGroupHasBucket = 2,
  kAllGroupRowFlags = 3,
};

absl::Status MalformedGroupRow(const char* what, std::string_view value) {
  return absl::DataLossError(std::string(what) + " row of " + std::to_string(value.size()) +
                             " bytes is malformed");
}

bool ReadGroupRowVersion(ByteReader* in) {
  uint8_t version = 0;
  return in->Fixed8(&version) && version == kGroupRowVersion;
}

template <class Numbers>
bool ReadAllNumbers(ByteReader* in, Numbers* numbers) {
  return std::all_of(numbers->begin(), numbers->end(),
                     [in](uint64_t& number) { return field_codec::Read(in, &number); });
}

bool ReadGroupState(ByteReader* in, GroupState* state) {
  uint64_t run = 0;
  if (!ReadAllNumbers(in, &state->counts) ||
      !field_codec::ReadEach(in, &state->retries, &state->first.key, &state->first.id,
                             &state->last_key, &state->held_until) ||
      !field_codec::ReadCount(in, kRunJobsMax, 2, &run)) {
    return false;
  }
  state->run.resize(run);
  return std::all_of(state->run.begin(), state->run.end(),
                     [in](SetKey& key) { return field_codec::ReadEach(in, &key.key, &key.id); });
}

bool ReadGroupBucket(ByteReader* in, GroupBucket* bucket) {
  return field_codec::ReadEach(in, &bucket->spent, &bucket->time, &bucket->period, &bucket->jobs) &&
         bucket->period > LogDuration();
}

bool ReadGroupRow(ByteReader* in, GroupRecord* group) {
  GroupPlaces& places = group->places;
  uint8_t flags = 0;
  std::string_view name;
  if (!ReadGroupRowVersion(in) || !field_codec::ReadFlags(in, kAllGroupRowFlags, &flags) ||
      !in->Bytes(&name) || name.empty() || name.size() > kGroupNameBytesMax) {
    return false;
  }
  group->name = name;
  return field_codec::ReadEach(in, &group->queue, &places.review, &places.turn.key, &places.turn.id,
                               &places.epoch, &group->offered) &&
         field_codec::ReadEnum(in, GroupWait::kRate, &group->wait) &&
         ReadGroupState(in, &group->state) &&
         ((flags & kGroupHasWake) == 0 ||
          (field_codec::Read(in, &places.wake) && places.wake != LogTime::Never())) &&
         ((flags & kGroupHasBucket) == 0 || ReadGroupBucket(in, &group->state.bucket)) &&
         in->Done();
}

}  // namespace

std::string GroupRowKey(ShardId shard, GroupId group) {
  std::string key = MetaKeyPrefix(shard, MetaKind::kGroup, 8);
  PutBigEndian64(&key, group.value());
  return key;
}

std::string GroupNameKey(ShardId shard, QueueId queue, std::string_view name) {
  std::string key = MetaKeyPrefix(shard, MetaKind::kGroupByName, 8 + name.size());
  PutBigEndian64(&key, queue.value());
  key.append(name);
  return key;
}

KeyRange GroupNameRange(ShardId shard, QueueId queue, std::string_view prefix,
                        std::string_view from) {
  return {GroupNameKey(shard, queue, std::max(prefix, from)),
          KeyAfterPrefix(GroupNameKey(shard, queue, prefix))};
}

absl::StatusOr<GroupId> ParseGroupRowKey(ShardId shard, std::string_view key) {
  const std::string prefix = MetaKeyPrefix(shard, MetaKind::kGroup, 0);
  ByteReader in(key.substr(std::min(prefix.size(), key.size())));
  uint64_t id = 0;
  if (!key.starts_with(prefix) || !in.BigEndian64(&id) || !in.Done()) {
    return RowError(absl::DataLossError("malformed key"), "kMeta", key);
  }
  return GroupId(id);
}

IndexPlaces IndexPlacesOf(GroupId group, QueueId queue, const GroupPlaces& places) {
  IndexPlaces out;
  out.Add({.kind = SetKind::kGroups, .queue = queue}, {places.review, group.value()});
  if (places.has_turn()) {
    out.Add({.kind = SetKind::kTurns, .queue = queue, .epoch = places.epoch}, places.turn);
  }
  if (places.wake != LogTime::Never()) {
    out.Add({.kind = SetKind::kGroupWakes, .queue = queue}, {places.wake.micros(), group.value()});
  }
  return out;
}

void AppendGroupRow(std::string* out, const GroupRecord& group) {
  const GroupPlaces& places = group.places;
  const GroupState& state = group.state;
  const bool has_wake = places.wake != LogTime::Never();
  const bool has_bucket = state.bucket != GroupBucket();
  PutFixed8(out, kGroupRowVersion);
  PutFixed8(out, static_cast<uint8_t>((has_wake ? kGroupHasWake : 0) |
                                      (has_bucket ? kGroupHasBucket : 0)));
  PutBytes(out, group.name);
  field_codec::PutEach(out, group.queue, places.review, places.turn.key, places.turn.id,
                       uint64_t{places.epoch}, group.offered);
  field_codec::PutEnum(out, group.wait);
  for (const uint64_t count : state.counts) field_codec::Put(out, count);
  field_codec::PutEach(out, state.retries, state.first.key, state.first.id, state.last_key,
                       state.held_until, uint64_t{state.run.size()});
  for (const SetKey& key : state.run) field_codec::PutEach(out, key.key, key.id);
  if (has_wake) field_codec::Put(out, places.wake);
  if (has_bucket) {
    field_codec::PutEach(out, state.bucket.spent, state.bucket.time, state.bucket.period,
                         uint64_t{state.bucket.jobs});
  }
}

absl::StatusOr<GroupRecord> DecodeGroupRow(GroupId id, std::string_view value) {
  ByteReader in(value);
  GroupRecord group = {.id = id};
  if (!ReadGroupRow(&in, &group)) return MalformedGroupRow("group", value);
  return group;
}

std::string EncodeGroupIdRow(GroupId group) {
  std::string out;
  PutFixed8(&out, kGroupRowVersion);
  field_codec::Put(&out, group);
  return out;
}

absl::StatusOr<GroupId> DecodeGroupIdRow(std::string_view value) {
  ByteReader in(value);
  GroupId group;
  if (!ReadGroupRowVersion(&in) || !field_codec::Read(&in, &group) || group == GroupId() ||
      !in.Done()) {
    return MalformedGroupRow("group id", value);
  }
  return group;
}

void PutGroupTotals(std::string* out, const GroupTotals& totals) {
  PutFixed64(out, totals.hash);
  field_codec::PutEach(out, totals.groups, totals.turns, totals.wakes, totals.ready, totals.offered,
                       totals.last_turn, totals.plain_turn, totals.held_until, totals.review,
                       totals.unreviewed, totals.resumed);
  for (const uint64_t groups : totals.waiting) field_codec::Put(out, groups);
  for (const uint64_t review : totals.purged) field_codec::Put(out, review);
}

bool ReadGroupTotals(ByteReader* in, GroupTotals* totals) {
  return in->Fixed64(&totals->hash) &&
         field_codec::ReadEach(in, &totals->groups, &totals->turns, &totals->wakes, &totals->ready,
                               &totals->offered, &totals->last_turn, &totals->plain_turn,
                               &totals->held_until, &totals->review, &totals->unreviewed,
                               &totals->resumed) &&
         ReadAllNumbers(in, &totals->waiting) && ReadAllNumbers(in, &totals->purged) &&
         totals->groups > 0;
}

}  // namespace holdfast
