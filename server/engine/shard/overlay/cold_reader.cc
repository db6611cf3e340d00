#include "server/engine/shard/overlay/cold_reader.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/place_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/group_reader.h"
#include "server/engine/shard/overlay/rows_by_id.h"

namespace holdfast {
namespace {

constexpr uint64_t kScanBytesMax = UINT64_MAX;
constexpr uint64_t kRowsPerScan = 4096;

// Reads the rows of many jobs: found(i, value) for each, nullopt if there is none.
absl::Status ReadRows(const StateSnapshot& snapshot, Table table, ShardId shard,
                      absl::Span<const JobId> jobs, Reach reach, RowFound found) {
  std::vector<uint64_t> ids;
  ids.reserve(jobs.size());
  for (const JobId job : jobs) ids.push_back(job.value());
  const auto key_of = [shard](uint64_t id) { return JobRowKey(shard, JobId(id)); };
  return ReadRowsById(snapshot, table, ids, key_of, reach, found);
}

// Decodes job rows; nullopt for those that are absent.
absl::StatusOr<std::vector<std::optional<Job>>> ReadJobs(const StateSnapshot& snapshot,
                                                         ShardId shard,
                                                         absl::Span<const JobId> ids) {
  std::vector<std::optional<Job>> jobs(ids.size());
  absl::Status error;
  RETURN_IF_ERROR(ReadRows(snapshot, Table::kJob, shard, ids, Reach::kDevice,
                           [&](size_t i, std::optional<std::string_view> value) {
                             if (!value.has_value()) return;
                             absl::StatusOr<Job> job = DecodeJobRow(ids[i], *value);
                             if (job.ok()) {
                               jobs[i] = *job;
                             } else {
                               error = RowError(job.status(), "kJob", JobRowKey(shard, ids[i]));
                             }
                           }));
  RETURN_IF_ERROR(error);
  return jobs;
}

absl::Status FetchJobs(const StateSnapshot& snapshot, ShardId shard, const Needs& needs,
                       Loaded* loaded) {
  if (needs.jobs.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::optional<Job>> jobs,
                   ReadJobs(snapshot, shard, needs.jobs));
  for (size_t i = 0; i < jobs.size(); ++i) {
    if (jobs[i].has_value()) {
      loaded->jobs.push_back(*jobs[i]);
    } else {
      loaded->absent_jobs.push_back(needs.jobs[i]);
    }
  }
  return absl::OkStatus();
}

absl::Status FetchDedup(const StateSnapshot& snapshot, ShardId shard, const Needs::Dedup& need,
                        Loaded* loaded) {
  const std::string key = DedupRowKey(shard, need.queue, need.key);
  ASSIGN_OR_RETURN(const std::optional<std::string> value, snapshot.Get(Table::kMeta, key));
  Loaded::Dedup dedup = {need.queue, need.key, value.has_value(), DedupRecord()};
  if (value.has_value()) {
    absl::StatusOr<DedupRecord> record = DecodeDedupRow(need.queue, need.key, *value);
    if (!record.ok()) return RowError(record.status(), "kMeta", key);
    dedup.record = *std::move(record);
  }
  loaded->dedups.push_back(std::move(dedup));
  return absl::OkStatus();
}

// The places of at most `limit` members of the set, and for kDedup the members themselves. Adds
// the members of other sets to `groups` or `jobs`.
absl::StatusOr<std::vector<SetKey>> ScanPlaces(const StateSnapshot& snapshot, ShardId shard,
                                               const Needs::Scan& need, bool* stopped_early,
                                               Loaded::Scan* out, std::vector<GroupId>* groups,
                                               std::vector<JobId>* jobs) {
  const bool backward = need.order == SetOrder::kDescending;
  KeyRange range = SetRange(shard, need.set, need.from);
  const std::string prefix = IndexPrefix(shard, need.set);
  if (backward) range = {prefix, range.begin + '\0'};
  std::vector<SetKey> places;
  absl::Status error;
  out->exhausted = false;
  while (!out->exhausted && places.size() < need.limit) {
    const ScanRange rows = {
        .begin = range.begin,
        .end = range.end,
        .rows_max = std::min<uint64_t>(need.limit - places.size(), kRowsPerScan),
        .bytes_max = kScanBytesMax,
        .backward = backward,
        .may_stop_early = stopped_early != nullptr};
    const auto visit = [&](std::string_view key, std::string_view value) {
      absl::StatusOr<SetKey> place = ParseIndexKey(prefix, key);
      if (place.ok() && need.set.kind == SetKind::kDedup) {
        absl::StatusOr<DedupRecord> record = DecodeDedupIndexRow(need.set.queue, *place, value);
        if (record.ok()) {
          out->dedups.push_back(*std::move(record));
        } else {
          error = RowError(record.status(), "kIndex", key);
        }
      } else if (place.ok() && HasGroups(need.set.kind)) {
        const absl::StatusOr<GroupId> group = DecodeGroupIdRow(value);
        groups->push_back(group.value_or(GroupId()));
        if (!group.ok()) error = RowError(group.status(), "kIndex", key);
      } else if (place.ok()) {
        const absl::StatusOr<JobId> job = DecodeJobIndexRow(*place, value);
        jobs->push_back(job.value_or(JobId()));
        if (!job.ok()) error = RowError(job.status(), "kIndex", key);
      }
      if (!place.ok()) error = place.status();
      if (!error.ok()) return false;
      places.push_back(*place);
      return true;
    };
    ASSIGN_OR_RETURN(ScanEnd end, snapshot.Scan(Table::kIndex, rows, visit));
    RETURN_IF_ERROR(error);
    out->exhausted = end.reached_end;
    if (!places.empty()) out->last = places.back();
    if (stopped_early != nullptr && !end.reached_end && end.rows < rows.rows_max) {
      *stopped_early = true;
      if (!backward) end.next.pop_back();
      ASSIGN_OR_RETURN(out->last, ParseIndexKey(prefix, end.next));
      break;
    }
    (backward ? range.end : range.begin) = std::move(end.next);
  }
  return places;
}

absl::Status FetchScan(const StateSnapshot& snapshot, ShardId shard, const Needs::Scan& need,
                       bool* stopped_early, Loaded* loaded, std::vector<GroupId>* groups) {
  Loaded::Scan scan = {
      .set = need.set, .from = need.from, .jobs = {}, .dedups = {}, .exhausted = false, .last = {}};
  std::vector<JobId> ids;
  ASSIGN_OR_RETURN(const std::vector<SetKey> places,
                   ScanPlaces(snapshot, shard, need, stopped_early, &scan, groups, &ids));
  if (need.set.kind != SetKind::kDedup && !HasGroups(need.set.kind)) {
    ASSIGN_OR_RETURN(const std::vector<std::optional<Job>> jobs, ReadJobs(snapshot, shard, ids));
    scan.jobs.reserve(jobs.size());
    for (size_t i = 0; i < jobs.size(); ++i) {
      const auto damage = [&](const char* what) {
        return RowError(absl::DataLossError(what), "kIndex", IndexKey(shard, need.set, places[i]));
      };
      if (!jobs[i].has_value()) return damage("there is no row for this job");
      const IndexPlaces own = IndexPlacesOf(jobs[i]->id, PlacesOf(*jobs[i]));
      const auto is_here = [&](const IndexPlace& place) {
        return place.key == places[i] &&
               (place.set == need.set ||
                IndexPrefix(shard, place.set) == IndexPrefix(shard, need.set));
      };
      if (std::none_of(own.begin(), own.end(), is_here)) {
        return damage("this job's row puts it elsewhere");
      }
      scan.jobs.push_back(*jobs[i]);
    }
  }
  loaded->scans.push_back(std::move(scan));
  return absl::OkStatus();
}

// Adds the unique keys that these jobs hold. Those of a deleted queue may be gone already.
absl::Status FetchJobKeys(const StateSnapshot& snapshot, ShardId shard,
                          const std::vector<Job>& jobs, std::vector<DedupRecord>* records) {
  std::vector<const Job*> owners;
  std::vector<std::string> keys;
  for (const Job& job : jobs) {
    if (!HoldsKey(job)) continue;
    owners.push_back(&job);
    keys.push_back(IndexKey(shard, {SetKind::kDedup, job.queue, 0, Holder()}, KeyPlaceOf(job.id)));
  }
  if (keys.empty()) return absl::OkStatus();
  absl::Status error;
  const auto found = [&](size_t i, std::optional<std::string_view> value) {
    if (!value.has_value()) return;
    absl::StatusOr<DedupRecord> record =
        DecodeDedupIndexRow(owners[i]->queue, KeyPlaceOf(owners[i]->id), *value);
    if (record.ok()) {
      records->push_back(*std::move(record));
    } else {
      error = RowError(record.status(), "kIndex", keys[i]);
    }
  };
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  RETURN_IF_ERROR(snapshot.MultiGet(Table::kIndex, views, Reach::kDevice, found));
  return error;
}

// Visits all rows of a range; stops at the first error of `visit`.
absl::Status ForEachRow(
    const StateSnapshot& snapshot, Table table, const KeyRange& range,
    absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)> visit) {
  std::string begin = range.begin;
  absl::Status error;
  for (bool more = true; more;) {
    const ScanRange rows = {
        .begin = begin, .end = range.end, .rows_max = kRowsPerScan, .bytes_max = kScanBytesMax};
    ASSIGN_OR_RETURN(ScanEnd end,
                     snapshot.Scan(table, rows, [&](std::string_view key, std::string_view value) {
                       error = visit(key, value);
                       return error.ok();
                     }));
    RETURN_IF_ERROR(error);
    more = !end.reached_end;
    begin = std::move(end.next);
  }
  return absl::OkStatus();
}

absl::Status PayloadError(JobId job, const std::string& what) {
  return absl::DataLossError("stored payload of job " + std::to_string(job.value()) + ": " + what);
}

}  // namespace

absl::StatusOr<Loaded> FetchNeeds(const StateSnapshot& snapshot, ShardId shard, const Needs& needs,
                                  bool* stopped_early) {
  Loaded loaded;
  RETURN_IF_ERROR(FetchJobs(snapshot, shard, needs, &loaded));
  RETURN_IF_ERROR(FetchJobKeys(snapshot, shard, loaded.jobs, &loaded.job_keys));
  for (const Needs::Dedup& need : needs.dedups) {
    RETURN_IF_ERROR(FetchDedup(snapshot, shard, need, &loaded));
  }
  std::vector<GroupId> groups;
  for (const Needs::Scan& need : needs.scans) {
    RETURN_IF_ERROR(FetchScan(snapshot, shard, need, stopped_early, &loaded, &groups));
    RETURN_IF_ERROR(FetchJobKeys(snapshot, shard, loaded.scans.back().jobs, &loaded.job_keys));
  }
  RETURN_IF_ERROR(FetchGroups(snapshot, shard, needs.groups, std::move(groups), &loaded));
  return loaded;
}

std::optional<Loaded> FilterLoaded(Loaded loaded, uint64_t releases, const DirtyOverlay& overlay) {
  if (releases != overlay.releases()) return std::nullopt;
  const auto is_dirty_job = [&](const Job& job) { return overlay.IsDirty(job.id); };
  // Rows of deleted jobs and dedup entries are answered as absent: the machine may ask for them
  // by name without remembering that they are gone.
  std::erase_if(loaded.absent_jobs,
                [&](JobId id) { return overlay.IsDirty(id) && !overlay.IsGone(id); });
  for (const Job& job : loaded.jobs) {
    if (overlay.IsGone(job.id)) loaded.absent_jobs.push_back(job.id);
  }
  std::erase_if(loaded.jobs, is_dirty_job);
  for (Loaded::Dedup& dedup : loaded.dedups) {
    if (!overlay.IsGone(dedup.queue, dedup.key)) continue;
    dedup.found = false;
    dedup.record = DedupRecord();
  }
  std::erase_if(loaded.dedups, [&](const Loaded::Dedup& d) {
    return overlay.IsDirty(d.queue, d.key) && !overlay.IsGone(d.queue, d.key);
  });
  const auto is_dirty_key = [&](const DedupRecord& d) { return overlay.IsDirty(d.queue, d.key); };
  std::erase_if(loaded.job_keys, is_dirty_key);
  for (Loaded::Scan& scan : loaded.scans) {
    std::erase_if(scan.jobs, is_dirty_job);
    std::erase_if(scan.dedups, is_dirty_key);
  }
  std::erase_if(loaded.groups, [&](const GroupRecord& group) { return overlay.IsDirty(group.id); });
  for (Loaded::GroupName& answer : loaded.group_names) {
    const DirtyGroupName* newer = overlay.FindGroupName(answer.queue, answer.name);
    if (newer != nullptr) answer.group = newer->group;
  }
  return loaded;
}

absl::StatusOr<std::vector<PayloadRef>> ReadPayloads(const StateSnapshot& snapshot, ShardId shard,
                                                     absl::Span<const PayloadQuery> queries,
                                                     Reach reach) {
  std::vector<JobId> ids;
  ids.reserve(queries.size());
  for (const PayloadQuery& query : queries) ids.push_back(query.job);
  std::vector<PayloadRef> payloads(queries.size());
  absl::Status error;
  RETURN_IF_ERROR(ReadRows(
      snapshot, Table::kPayload, shard, ids, reach,
      [&](size_t i, std::optional<std::string_view> value) {
        if (!error.ok()) return;
        const PayloadQuery& query = queries[i];
        if (!value.has_value() && query.may_be_gone) {
          return;
        } else if (!value.has_value()) {
          error = PayloadError(query.job, "there is none");
        } else if (value->size() != query.size_bytes) {
          error = PayloadError(query.job, "has " + std::to_string(value->size()) + " bytes, not " +
                                              std::to_string(query.size_bytes));
        } else if (PayloadDigest(*value) != query.digest) {
          error = PayloadError(query.job, "does not have the digest it was enqueued with");
        } else {
          auto owner = std::make_shared<const std::string>(*value);
          const std::string_view bytes = *owner;
          payloads[i] = {std::move(owner), bytes};
        }
      }));
  RETURN_IF_ERROR(error);
  return payloads;
}

absl::StatusOr<std::optional<AppliedRow>> ReadApplied(const StateSnapshot& snapshot,
                                                      ShardId shard) {
  const std::string layout_key = LayoutKey(shard);
  const std::string applied_key = AppliedKey(shard);
  ASSIGN_OR_RETURN(const std::optional<std::string> layout, snapshot.Get(Table::kMeta, layout_key));
  ASSIGN_OR_RETURN(const std::optional<std::string> value, snapshot.Get(Table::kMeta, applied_key));
  if (layout.has_value() != value.has_value()) {
    return RowError(absl::DataLossError("one of layout and applied rows is missing"), "kMeta",
                    layout.has_value() ? applied_key : layout_key);
  }
  if (!layout.has_value()) return std::optional<AppliedRow>();
  if (absl::Status status = CheckLayoutRow(*layout); !status.ok()) {
    return RowError(status, "kMeta", layout_key);
  }
  absl::StatusOr<AppliedRow> applied = DecodeAppliedRow(*value);
  if (!applied.ok()) return RowError(applied.status(), "kMeta", applied_key);
  return std::optional<AppliedRow>(*applied);
}

absl::Status ReadRecords(const StateSnapshot& snapshot, ShardId shard,
                         absl::FunctionRef<void(const QueueRecord&)> queue,
                         absl::FunctionRef<void(const SmallRowKey&, const SmallRow&)> row) {
  const auto on_queue = [&](std::string_view key, std::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(const QueueId id, ParseQueueRowKey(shard, key));
    const absl::StatusOr<QueueRecord> record = DecodeQueueRow(id, value);
    if (!record.ok()) return RowError(record.status(), "kMeta", key);
    queue(*record);
    return absl::OkStatus();
  };
  const auto on_row = [&](std::string_view key, std::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(const SmallRowKey small, ParseSmallRowKey(shard, key));
    const absl::StatusOr<SmallRow> decoded = DecodeSmallRow(small, value);
    if (!decoded.ok()) return RowError(decoded.status(), "kMeta", key);
    row(small, *decoded);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEachRow(snapshot, Table::kMeta, MetaRange(shard, MetaKind::kQueue), on_queue));
  for (const MetaKind kind :
       {MetaKind::kGlobals, MetaKind::kHolder, MetaKind::kNodeFloor, MetaKind::kRequest,
        MetaKind::kSession, MetaKind::kSessionOutcome, MetaKind::kGrave, MetaKind::kClusterRecord,
        MetaKind::kCatalog, MetaKind::kSchedule, MetaKind::kOutbox, MetaKind::kChannel,
        MetaKind::kBatch}) {
    RETURN_IF_ERROR(ForEachRow(snapshot, Table::kMeta, MetaRange(shard, kind), on_row));
  }
  return absl::OkStatus();
}

}  // namespace holdfast
