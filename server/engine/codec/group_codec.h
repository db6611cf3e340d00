// The stored rows of groups, the part of a queue's row that counts them, and the command that
// changes one. Layout: FORMAT.md.
//
// A group has a row under its id, a row under its name that holds the id, and a row in kIndex for
// each of its places, which holds the id too. Decoding is as in row_codec.h.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_GROUP_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_GROUP_CODEC_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/coding.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "server/engine/codec/row_keys.h"

namespace holdfast {

// --- Keys. Both are in kMeta.
std::string GroupRowKey(ShardId shard, GroupId group);
std::string GroupNameKey(ShardId shard, QueueId queue, std::string_view name);
// The name rows of a queue whose names start with `prefix` and are not before `from`.
KeyRange GroupNameRange(ShardId shard, QueueId queue, std::string_view prefix,
                        std::string_view from);
absl::StatusOr<GroupId> ParseGroupRowKey(ShardId shard, std::string_view key);
// The sets that a group with these places is a member of, and where.
IndexPlaces IndexPlacesOf(GroupId group, QueueId queue, const GroupPlaces& places);

// --- Values.
void AppendGroupRow(std::string* out, const GroupRecord& group);
absl::StatusOr<GroupRecord> DecodeGroupRow(GroupId id, std::string_view value);
// The value of a name row, and of a group's row in kIndex.
std::string EncodeGroupIdRow(GroupId group);
absl::StatusOr<GroupId> DecodeGroupIdRow(std::string_view value);

// REQUIRES: totals.groups > 0.
void PutGroupTotals(std::string* out, const GroupTotals& totals);
bool ReadGroupTotals(ByteReader* in, GroupTotals* totals);

// --- The command's body, for command_codec.cc.
void PutBody(std::string* out, const UpdateGroupCommand& body);
bool ReadBody(ByteReader* in, UpdateGroupCommand* body);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_GROUP_CODEC_H_
