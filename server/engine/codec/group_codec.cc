#include "server/engine/codec/group_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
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
  kGroupHasOverrides = 4,
  kAllGroupRowFlags = 7,
};
constexpr auto kPausedWaitIndex = static_cast<size_t>(GroupWait::kPaused);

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

void PutGroupOverrides(std::string* out, const GroupOverrides& own) {
  PutFixed8(out, own.fields());
  if (own.max_reserved.has_value()) field_codec::Put(out, *own.max_reserved);
  if (const auto& rate = own.max_rate) {
    field_codec::PutEach(out, uint64_t{rate->jobs}, uint64_t{rate->burst}, rate->period);
  }
  if (own.paused) field_codec::Put(out, own.paused_since);
  if (own.max_jobs.has_value()) field_codec::Put(out, *own.max_jobs);
}

bool ReadGroupOverrides(ByteReader* in, GroupOverrides* own) {
  uint8_t fields = 0;
  if (!field_codec::ReadFlags(in, kAllOverrideFields, &fields)) return false;
  own->paused = (fields & kOverridePaused) != 0;
  RateLimit* const rate = (fields & kOverrideMaxRate) != 0 ? &own->max_rate.emplace() : nullptr;
  return ((fields & kOverrideMaxReserved) == 0 ||
          field_codec::Read(in, &own->max_reserved.emplace())) &&
         (rate == nullptr || field_codec::ReadEach(in, &rate->jobs, &rate->burst, &rate->period)) &&
         (!own->paused || field_codec::Read(in, &own->paused_since)) &&
         ((fields & kOverrideMaxJobs) == 0 || field_codec::Read(in, &own->max_jobs.emplace()));
}

bool ReadStoredOverrides(ByteReader* in, GroupOverrides* own) {
  return ReadGroupOverrides(in, own) && own->fields() != 0 &&
         own->max_rate.value_or(RateLimit()).valid();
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
         field_codec::ReadEnum(in, GroupWait::kPaused, &group->wait) &&
         ReadGroupState(in, &group->state) &&
         ((flags & kGroupHasWake) == 0 ||
          (field_codec::Read(in, &places.wake) && places.wake != LogTime::Never())) &&
         ((flags & kGroupHasBucket) == 0 || ReadGroupBucket(in, &group->state.bucket)) &&
         ((flags & kGroupHasOverrides) == 0 ||
          ReadStoredOverrides(in, &group->state.overrides.Mutable())) &&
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
                                      (has_bucket ? kGroupHasBucket : 0) |
                                      (state.overrides.empty() ? 0 : kGroupHasOverrides)));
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
  if (!state.overrides.empty()) PutGroupOverrides(out, *state.overrides);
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

// No group is counted under GroupWait::kNone, so the groups with overrides are stored in its place.
void PutGroupTotals(std::string* out, const GroupTotals& totals) {
  PutFixed64(out, totals.hash);
  field_codec::PutEach(out, totals.groups, totals.turns, totals.wakes, totals.ready, totals.offered,
                       totals.last_turn, totals.plain_turn, totals.held_until, totals.review,
                       totals.unreviewed, totals.resumed, totals.overridden.groups);
  for (size_t wait = 1; wait < kPausedWaitIndex; ++wait)
    field_codec::Put(out, totals.waiting[wait]);
  for (const uint64_t review : totals.purged) field_codec::Put(out, review);
  const OverrideTotals& overridden = totals.overridden;
  if (overridden.groups == 0) return;
  field_codec::PutEach(out, overridden.rated, overridden.paused, overridden.paused_jobs,
                       totals.waiting[kPausedWaitIndex]);
}

bool ReadGroupTotals(ByteReader* in, GroupTotals* totals) {
  OverrideTotals& overridden = totals->overridden;
  auto older_waits = std::span(totals->waiting).subspan(1, kPausedWaitIndex - 1);
  return in->Fixed64(&totals->hash) &&
         field_codec::ReadEach(in, &totals->groups, &totals->turns, &totals->wakes, &totals->ready,
                               &totals->offered, &totals->last_turn, &totals->plain_turn,
                               &totals->held_until, &totals->review, &totals->unreviewed,
                               &totals->resumed, &overridden.groups) &&
         ReadAllNumbers(in, &older_waits) && ReadAllNumbers(in, &totals->purged) &&
         (overridden.groups == 0 ||
          field_codec::ReadEach(in, &overridden.rated, &overridden.paused, &overridden.paused_jobs,
                                &totals->waiting[kPausedWaitIndex])) &&
         totals->groups > 0;
}

void PutBody(std::string* out, const UpdateGroupCommand& body) {
  PutBytes(out, body.queue);
  PutBytes(out, body.group);
  PutFixed8(out, body.fields);
  PutGroupOverrides(out, body.overrides);
  field_codec::Put(out, body.groups_max);
}

bool ReadBody(ByteReader* in, UpdateGroupCommand* body) {
  return in->Bytes(&body->queue) && in->Bytes(&body->group) &&
         field_codec::ReadFlags(in, kAllOverrideFields, &body->fields) &&
         ReadGroupOverrides(in, &body->overrides) && field_codec::Read(in, &body->groups_max);
}

}  // namespace holdfast
