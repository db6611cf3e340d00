#include "server/engine/shard/overlay/group_reader.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/status_macros.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/shard/overlay/rows_by_id.h"

namespace holdfast {
namespace {

template <class Value>
void SortWithoutRepeats(std::vector<Value>* values) {
  std::sort(values->begin(), values->end());
  values->erase(std::unique(values->begin(), values->end()), values->end());
}

// Calls `found` with the place and the value of each of these kMeta rows; nullopt if there is none.
absl::Status ReadMetaRows(
    const StateSnapshot& snapshot, const std::vector<std::string>& keys,
    absl::FunctionRef<absl::Status(size_t, std::optional<std::string_view>)> found) {
  if (keys.empty()) return absl::OkStatus();
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  absl::Status error;
  RETURN_IF_ERROR(snapshot.MultiGet(Table::kMeta, views, Reach::kDevice,
                                    [&](size_t i, std::optional<std::string_view> value) {
                                      const absl::Status status = found(i, value);
                                      if (!status.ok()) error = RowError(status, "kMeta", keys[i]);
                                    }));
  return error;
}

// Appends the records of the groups `certain`, and of those among `possible` that exist.
absl::Status ReadGroupRows(const StateSnapshot& snapshot, ShardId shard,
                           std::vector<GroupId> certain, const std::vector<GroupId>& possible,
                           std::vector<GroupRecord>* out) {
  SortWithoutRepeats(&certain);
  std::vector<uint64_t> ids;
  ids.reserve(certain.size() + possible.size());
  for (const GroupId id : certain) ids.push_back(id.value());
  for (const GroupId id : possible) ids.push_back(id.value());
  if (ids.empty()) return absl::OkStatus();
  SortWithoutRepeats(&ids);
  out->reserve(out->size() + ids.size());
  absl::Status error;
  const auto key_of = [shard](uint64_t id) { return GroupRowKey(shard, GroupId(id)); };
  const auto found = [&](size_t i, std::optional<std::string_view> value) {
    const GroupId id(ids[i]);
    if (!value.has_value() && !std::binary_search(certain.begin(), certain.end(), id)) return;
    absl::StatusOr<GroupRecord> group = value.has_value()
                                            ? DecodeGroupRow(id, *value)
                                            : absl::DataLossError("there is no row for this group");
    if (group.ok()) {
      out->push_back(*std::move(group));
    } else {
      error = RowError(group.status(), "kMeta", key_of(ids[i]));
    }
  };
  RETURN_IF_ERROR(ReadRowsById(snapshot, Table::kMeta, ids, key_of, Reach::kDevice, found));
  return error;
}

}  // namespace

absl::Status FetchGroups(const StateSnapshot& snapshot, ShardId shard,
                         std::vector<Needs::GroupName> names, std::vector<GroupId> members,
                         Loaded* loaded) {
  SortWithoutRepeats(&names);
  std::vector<std::string> keys;
  keys.reserve(names.size());
  for (const auto& [queue, name] : names) keys.push_back(GroupNameKey(shard, queue, name));
  const auto found = [&](size_t i, std::optional<std::string_view> value) -> absl::Status {
    GroupId id;
    if (value.has_value()) {
      ASSIGN_OR_RETURN(id, DecodeGroupIdRow(*value));
      members.push_back(id);
    }
    loaded->group_names.push_back({names[i].queue, std::move(names[i].name), id});
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ReadMetaRows(snapshot, keys, found));
  std::vector<GroupId> of_jobs;
  const auto add = [&of_jobs](const std::vector<Job>& jobs) {
    for (const Job& job : jobs) {
      if (HasGroup(job)) of_jobs.push_back(job.group);
    }
  };
  add(loaded->jobs);
  for (const Loaded::Scan& scan : loaded->scans) add(scan.jobs);
  return ReadGroupRows(snapshot, shard, std::move(members), of_jobs, &loaded->groups);
}

absl::StatusOr<StoredGroups> ScanGroupsByName(const StateSnapshot& snapshot, ShardId shard,
                                              const GroupNameScan& scan) {
  const KeyRange range = GroupNameRange(shard, scan.queue, scan.prefix, scan.from);
  if (range.begin >= range.end) return StoredGroups{.exhausted = true};
  std::vector<GroupId> ids;
  absl::Status error;
  const auto visit = [&](std::string_view key, std::string_view value) {
    const absl::StatusOr<GroupId> id = DecodeGroupIdRow(value);
    if (id.ok()) {
      ids.push_back(*id);
    } else {
      error = RowError(id.status(), "kMeta", key);
    }
    return id.ok();
  };
  const ScanRange rows = {.begin = range.begin,
                          .end = range.end,
                          .rows_max = scan.limit,
                          .bytes_max = UINT64_MAX,
                          .may_stop_early = true};
  ASSIGN_OR_RETURN(const ScanEnd end, snapshot.Scan(Table::kMeta, rows, visit));
  RETURN_IF_ERROR(error);
  StoredGroups stored = {.exhausted = end.reached_end};
  RETURN_IF_ERROR(ReadGroupRows(snapshot, shard, std::move(ids), {}, &stored.groups));
  std::sort(stored.groups.begin(), stored.groups.end(),
            [](const GroupRecord& a, const GroupRecord& b) { return a.name < b.name; });
  if (!stored.groups.empty()) stored.last = stored.groups.back().name;
  if (!end.reached_end && end.rows < scan.limit) {
    const size_t name_begin = GroupNameKey(shard, scan.queue, "").size();
    stored.last = end.next.substr(name_begin, end.next.size() - name_begin - 1);
  }
  return stored;
}

}  // namespace holdfast
