#include "server/engine/shard/shard_lists.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "queue/group_queries.h"
#include "queue/history_queries.h"
#include "queue/model/history.h"
#include "queue/travel_queries.h"
#include "server/engine/engine.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {
namespace {

// Rows that have gone since the last flush are stepped over, in reads that grow to this size.
constexpr size_t kListedRowsMax = 4096;

QueryResult ListOfMissingQueue() {
  QueryResult result;
  result.code = OutcomeCode::kQueueNotFound;
  return result;
}

// The first place that a list may include.
SetKey ListStart(SetKey after, SetOrder order) {
  if (order == SetOrder::kDescending) {
    if (after == SetKey()) return SetKey::Max();
    return after.id > 0 ? SetKey{after.key, after.id - 1} : SetKey{after.key - 1, UINT64_MAX};
  }
  if (after.id != UINT64_MAX) return after == SetKey() ? after : SetKey{after.key, after.id + 1};
  return after.key == UINT64_MAX ? SetKey::Max() : SetKey{after.key + 1, 0};
}

bool ComesBefore(SetKey a, SetKey b, SetOrder order) {
  return order == SetOrder::kAscending ? a < b : b < a;
}

// Ready jobs with and without a group lie in two ranges of keys (kGroupedReadyKeys). A scan may run
// from its own into the other. Returns the key's place in the list, or nullopt if it has.
std::optional<SetKey> ListKeyWithin(const Needs::Scan& scan, SetKey key) {
  if (StateOfSet(scan.set.kind) != JobState::kReady) return key;
  if (key.key / kGroupedReadyKeys != scan.from.key / kGroupedReadyKeys) return std::nullopt;
  return SetKey{key.key % kGroupedReadyKeys, key.id};
}

}  // namespace

template <class Read, class Then>
void ShardLists::ReadStored(Read read, Then then) {
  parts_.reader->Post([this, read = std::move(read), then = std::move(then),
                       snapshot = parts_.applier->snapshot(),
                       releases = parts_.overlay->releases()]() mutable {
    auto rows = read(*snapshot);
    snapshot.reset();
    parts_.executor->Post(
        [this, rows = std::move(rows), then = std::move(then), releases]() mutable {
          parts_.applier->Drain();
          then(std::move(rows), releases == parts_.overlay->releases());
        });
  });
}

// --- Jobs.

JobView ShardLists::ViewOf(const Job& job, const std::vector<GroupRecord>& loaded) const {
  const QueueRecord* queue = parts_.machine->FindQueue(job.queue);
  JobView view = {.job = job, .queue = queue == nullptr ? "" : queue->name, .payload = {}};
  if (IsFinished(job)) {
    if (queue != nullptr) view.queue = OwnerNameOf(*queue);
    view.keeps_record = true;
    return view;
  }
  view.keeps_record = queue != nullptr && KeepsRecord(job, queue->options);
  if (IsInBatch(job)) view.batch = TravelQueries(*parts_.machine).BatchNameOf(job);
  if (!HasGroup(job)) return view;
  const GroupRecord* group = GroupQueries(*parts_.machine).FindHot(job.group);
  if (group == nullptr) {
    const auto found = std::find_if(loaded.begin(), loaded.end(),
                                    [&job](const GroupRecord& has) { return has.id == job.group; });
    if (found != loaded.end()) group = &*found;
  }
  if (group != nullptr) view.group = group->name;
  return view;
}

std::vector<Needs::Scan> ShardLists::ScansOf(const JobPage& page) const {
  const Machine& machine = *parts_.machine;
  const QueueRecord* queue = page.finished ? HistoryQueries(machine).FindHistory(page.queue)
                                           : machine.FindQueue(page.queue);
  if (queue == nullptr) return {};
  const JobState state = StateOfSet(page.kind);
  Needs::Scan scan = {.set = parts_.machine->StateSet(queue->id, state),
                      .from = ListStart(page.after, page.order),
                      .limit = std::max(page.limit + 1, page.rows),
                      .order = page.order};
  scan.set.kind = page.kind;
  scan.set.group = page.group;
  if (state != JobState::kReady) return {scan};
  scan.from = std::min(scan.from, SetKey{kGroupedReadyKeys - 1, UINT64_MAX});
  std::vector<Needs::Scan> scans;
  if (page.kind == SetKind::kReady) scans.push_back(scan);
  scan.from.key += kGroupedReadyKeys;
  if (scans.empty() || !queue->groups.empty()) scans.push_back(scan);
  return scans;
}

void ShardLists::FindJobs(JobPage page, QueryDone done) {
  std::vector<Needs::Scan> scans = ScansOf(page);
  if (scans.empty()) return std::move(done)(ListOfMissingQueue());
  if (parts_.machine->IsFullyHot(scans[0].set)) {
    return MergeJobs(std::move(page), scans, Loaded(), std::move(done));
  }
  Needs needs;
  needs.scans = scans;
  ReadStored(
      [shard = parts_.shard, needs = std::move(needs)](const StateSnapshot& snapshot) {
        bool stopped_early = false;  // MergeJobs sees that from the scans
        return FetchNeeds(snapshot, shard, needs, &stopped_early);
      },
      [this, page = std::move(page), asked = std::move(scans), done = std::move(done)](
          absl::StatusOr<Loaded> stored, bool is_current) mutable {
        if (!stored.ok()) return std::move(done)(FailedQuery(stored.status()));
        const std::vector<Needs::Scan> due = ScansOf(page);
        if (!is_current || due.empty() || due[0].set != asked[0].set) {
          return FindJobs(std::move(page), std::move(done));
        }
        const DirtyOverlay& overlay = *parts_.overlay;
        // The queue may have got its first group meanwhile, whose jobs are in memory.
        MergeJobs(std::move(page), due.size() > asked.size() ? due : asked,
                  *FilterLoaded(*std::move(stored), overlay.releases(), overlay), std::move(done));
      });
}

void ShardLists::MergeJobs(JobPage page, const std::vector<Needs::Scan>& scans, Loaded stored,
                           QueryDone done) {
  const SetOrder order = page.order;
  std::vector<Job> jobs;
  std::optional<SetKey> end;  // beyond it, the store may have members that memory lacks
  for (size_t i = 0; i < scans.size(); ++i) {
    const Needs::Scan& scan = scans[i];
    std::vector<Job> found = parts_.machine->HotRange(scan.set, scan.from, page.limit + 1, order);
    if (i < stored.scans.size()) {
      const Loaded::Scan& rows = stored.scans[i];
      found.insert(found.end(), rows.jobs.begin(), rows.jobs.end());
      const std::optional<SetKey> last = ListKeyWithin(scan, rows.last);
      if (!rows.exhausted && last && (!end || ComesBefore(*last, *end, order))) end = last;
    }
    for (const Job& job : found) {
      if (ListKeyWithin(scan, PlacesOf(job).state_key)) jobs.push_back(job);
    }
  }
  std::erase_if(jobs,
                [&](const Job& job) { return end && ComesBefore(*end, ListKeyOf(job), order); });
  if (jobs.empty() && end) {  // the read ended among deleted rows, or its members have gone since
    page.after = *end;
    page.rows = std::min(4 * scans[0].limit, kListedRowsMax);
    return FindJobs(std::move(page), std::move(done));
  }
  std::sort(jobs.begin(), jobs.end(), [order](const Job& a, const Job& b) {
    return ComesBefore(ListKeyOf(a), ListKeyOf(b), order);
  });
  const auto same = [](const Job& a, const Job& b) { return a.id == b.id; };
  jobs.erase(std::unique(jobs.begin(), jobs.end(), same), jobs.end());
  QueryResult result;
  result.more = end.has_value() || jobs.size() > page.limit;
  jobs.resize(std::min(jobs.size(), page.limit));
  for (const Job& job : jobs) result.jobs.push_back(ViewOf(job, stored.groups));
  std::move(done)(std::move(result));
}

// --- Groups.

void ShardLists::FindGroups(GroupPage page, GroupsDone done) {
  const QueueRecord* queue = parts_.machine->FindQueue(page.queue);
  if (queue == nullptr) return std::move(done)(ListOfMissingQueue(), {});
  page.scan.queue = queue->id;
  page.scan.from = std::max(page.scan.from, page.scan.prefix);
  if (GroupQueries(*parts_.machine).AreAllHot(queue->id)) {
    return MergeGroups(page, {.exhausted = true}, std::move(done));
  }
  const auto read = [shard = parts_.shard, scan = page.scan](const StateSnapshot& snapshot) {
    return ScanGroupsByName(snapshot, shard, scan);
  };
  ReadStored(read, [this, page = std::move(page), done = std::move(done)](
                       absl::StatusOr<StoredGroups> stored, bool is_current) mutable {
    if (!stored.ok()) return std::move(done)(FailedQuery(stored.status()), {});
    const QueueRecord* same = parts_.machine->FindQueue(page.scan.queue);
    if (!is_current || same == nullptr) return FindGroups(std::move(page), std::move(done));
    MergeGroups(page, *std::move(stored), std::move(done));
  });
}

void ShardLists::MergeGroups(const GroupPage& page, StoredGroups stored, GroupsDone done) {
  const GroupNameScan& scan = page.scan;
  const GroupQueries memory(*parts_.machine);
  QueryResult result;
  result.more = !stored.exhausted;
  if (result.more) result.last_group = std::move(stored.last);
  std::vector<GroupRecord> groups = memory.HotGroups(scan.queue, scan.from, scan.limit + 1);
  std::erase_if(groups, [&](const GroupRecord& group) {
    return !group.name.starts_with(scan.prefix) || (result.more && group.name > result.last_group);
  });
  for (GroupRecord& group : stored.groups) {
    if (parts_.overlay->IsDirty(group.id) || memory.FindHot(group.id) != nullptr) continue;
    groups.push_back(std::move(group));
  }
  std::sort(groups.begin(), groups.end(),
            [](const GroupRecord& a, const GroupRecord& b) { return a.name < b.name; });
  if (groups.size() > scan.limit) {
    groups.resize(scan.limit);
    result.more = true;
    result.last_group = groups.back().name;
  }
  std::move(done)(std::move(result), std::move(groups));
}

}  // namespace holdfast
