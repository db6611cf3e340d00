#include "queue/paging/windows.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/check.h"

namespace holdfast {
namespace {

constexpr size_t kWindowMinimum = 16;
constexpr size_t kOutsideWindowMax = 4096;
// Loading holds up all shards of the loop, so only hand-outs get larger refills than this.
constexpr size_t kBackgroundRefillMax = 1024;
constexpr size_t kEvictionLookAhead = 16;
constexpr size_t kAbsentJobsMax = 65536;
constexpr uint16_t kGroupReadAheadMax = 1024;

constexpr SetKind kJobSets[] = {SetKind::kReady, SetKind::kDelayed, SetKind::kReserved,
                                SetKind::kBuried, SetKind::kTtl};
constexpr SetKind kSetsOfGroups[] = {SetKind::kGroups, SetKind::kTurns, SetKind::kGroupWakes};

}  // namespace

Windows::Windows(const Limits& limits, Tables* tables, DedupKeys* dedups)
    : limits_(limits), tables_(tables), dedups_(dedups), groups_(tables, &hot_queues_) {
  CHECK_GT(limits_.window_jobs_max, 0u);
}

size_t Windows::WindowMax() const {
  const size_t share = limits_.hot_jobs_max / std::max<size_t>(hot_queues_.size(), 1);
  const size_t least = std::min(kWindowMinimum, limits_.window_jobs_max);
  return std::clamp(share, least, limits_.window_jobs_max);
}

size_t Windows::RefillLow() const { return std::min(limits_.window_jobs_low, WindowMax() / 2 + 1); }

size_t Windows::DurableRows() const {
  const GroupTable& groups = tables_->groups;
  const size_t rows = tables_->jobs.size() - unflushed_jobs_ + groups.size() - groups.unflushed();
  const std::optional<QueueId> id = borrower();
  const QueueState* const queue = id.has_value() ? tables_->queues.Find(*id) : nullptr;
  return queue == nullptr ? rows : rows - std::min<size_t>(rows, queue->hot_jobs);
}

void Windows::SetUnflushed(JobNode* node, bool unflushed) {
  if (node->unflushed == unflushed) return;
  node->unflushed = unflushed;
  unflushed_jobs_ += unflushed ? 1 : -1;
}

JobNode* Windows::Create(QueueState* queue, const Job& job) {
  JobNode* node = tables_->jobs.Insert(job);
  hot_queues_.AddJob(queue);
  return node;
}

void Windows::Remove(JobNode* node) {
  // Its row may still be there to be fetched.
  absent_jobs_.insert(node->job.id);
  SetUnflushed(node, false);
  tables_->jobs.Remove(node);
}

void Windows::ForgetAbsent() {
  if (absent_jobs_.size() > kAbsentJobsMax) absent_jobs_.clear();
}

// --- Loading.

void Windows::LoadJob(const Job& job) {
  if (tables_->jobs.Find(job.id) != nullptr || IsAbsent(job.id)) return;
  const JobPlaces places = PlacesOf(job);
  PagedSet* set = tables_->FindSet(StateSetOf(job));
  if (set == nullptr || set->complete()) return;  // the row of a job that has been collected
  tables_->jobs.NotePlace(tables_->jobs.Insert(job));
  set->Load(places.state_key);
  QueueState* queue = tables_->queues.Find(job.queue);
  if (queue != nullptr && places.expires != LogTime::Never()) {
    queue->Set(SetKind::kTtl).Load(TtlPlaceOf(job));
  }
  if (!places.holder.none()) {
    PagedSet* held = tables_->holders.FindSet(places.holder);
    CHECK(held != nullptr);
    held->Load(SetKey{0, job.id.value()});
  }
  if (BatchNode* batch = tables_->FindBatchOf(job); batch != nullptr && IsBatchMember(job)) {
    batch->members.Load({0, job.id.value()});
  }
  if (tables_->queues.FindOwner(job) == nullptr) return;
  hot_queues_.AddJob(queue);
  if (HasGroup(job)) groups_.JobLoaded(job);
}

void Windows::LoadScan(const Loaded::Scan& scan) {
  for (const Job& job : scan.jobs) LoadJob(job);
  for (const DedupRecord& record : scan.dedups) dedups_->Load(record);
  PagedSet* set = tables_->FindSet(scan.set);
  const auto answered = [&](const Needs::Scan& asked) {
    return asked.set == scan.set && asked.from == scan.from;
  };
  if (std::erase_if(refills_under_way_, answered) > 0 && set != nullptr) {
    set->set_refill(PagedSet::Refill::kNone);
  }
  if (set == nullptr) return;
  if (scan.set.kind == SetKind::kGroupReady) {
    // What is before the end of the queue's window is in memory for each group.
    set->RaiseWindow(tables_->queues.Find(scan.set.queue)->ready.window_end());
    uint16_t& ahead = tables_->FindGroupOf(scan.set)->read_ahead;
    ahead = static_cast<uint16_t>(std::min<int>(4 * ahead + 2, kGroupReadAheadMax));
  }
  const SetKey end = scan.exhausted ? SetKey::Max() : SetKey{scan.last.key, scan.last.id + 1};
  if (scan.from > set->window_end()) {
    // The scan is for a stretch, or the window has shrunk since. The rows do not join the window.
    stretch_.Loaded({.set = scan.set, .from = scan.from, .end = end});
    for (const Job& job : scan.jobs) jobs_outside_window_.push_back(job.id);
    for (const DedupRecord& record : scan.dedups) {
      dedups_outside_window_.push_back(DedupRef{record.queue, record.key});
    }
    return;
  }
  set->RaiseWindow(end);
}

void Windows::Load(Loaded loaded) {
  groups_.Load(&loaded);
  for (const DedupRecord& key : loaded.job_keys) dedups_->Load(key);
  for (const Job& job : loaded.jobs) {
    LoadJob(job);
    jobs_outside_window_.push_back(job.id);
  }
  for (const JobId id : loaded.absent_jobs) {
    if (tables_->jobs.Find(id) == nullptr) absent_jobs_.insert(id);
  }
  for (Loaded::Dedup& dedup : loaded.dedups) {
    if (!dedup.found) {
      dedups_->NoteAbsent(dedup.queue, dedup.key);
      continue;
    }
    dedups_->Load(dedup.record);
    dedups_outside_window_.push_back(DedupRef{dedup.queue, std::move(dedup.key)});
  }
  for (const Loaded::Scan& scan : loaded.scans) LoadScan(scan);
}

void Windows::NeedFirst(const SetRef& ref, const PagedSet& set, uint64_t wanted,
                        Needs* needs) const {
  if (set.Has(wanted)) return;
  const uint64_t missing = wanted - set.prefix();
  const size_t limit = std::max<uint64_t>(missing, RefillLow());
  const SetKey from = ScanStart(ref, set);
  // A start before the window end may meet one member that is hot already. The scan asks for one
  // more, or a scan for a single member would never bring a new one.
  needs->scans.push_back(Needs::Scan{ref, from, limit + (from < set.window_end() ? 1 : 0)});
}

// A command's scan begins at the window end. If a refill that began there is under way, the scan
// begins one place earlier (no job has id 0), so that LoadScan can tell the two apart.
SetKey Windows::ScanStart(const SetRef& ref, const PagedSet& set) const {
  const SetKey end = set.window_end();
  if (set.refill() != PagedSet::Refill::kUnderWay) return end;
  for (const Needs::Scan& asked : refills_under_way_) {
    if (asked.set != ref || asked.from != end) continue;
    return end.id > 0 ? SetKey{end.key, end.id - 1} : SetKey{end.key - 1, UINT64_MAX};
  }
  return end;
}

// --- Refilling.

void Windows::WantRefill(const SetRef& ref, PagedSet* set) {
  set->set_refill(PagedSet::Refill::kWanted);
  refills_wanted_.push_back(ref);
}

std::vector<Needs::Scan> Windows::StartRefills(size_t max) {
  std::vector<Needs::Scan> scans;
  size_t looked = 0;
  for (; looked < refills_wanted_.size() && scans.size() < max; ++looked) {
    const SetRef& ref = refills_wanted_[looked];
    PagedSet* set = tables_->FindSet(ref);
    if (set == nullptr) continue;
    set->set_refill(PagedSet::Refill::kNone);
    if (set->Has(RefillLow()) || DurableRows() >= limits_.hot_jobs_max) continue;
    set->set_refill(PagedSet::Refill::kUnderWay);
    size_t limit = std::max<size_t>(WindowMax() - std::min(WindowMax(), set->prefix()), 1);
    if (ref.kind != SetKind::kReady || tables_->purged.Find(ref) != nullptr) {
      limit = std::min(limit, kBackgroundRefillMax);
    }
    const SetKey from = std::max(set->window_end(), SetKey{0, 1});
    scans.push_back(Needs::Scan{ref, from, limit});
    refills_under_way_.push_back(scans.back());
  }
  refills_wanted_.erase(refills_wanted_.begin(),
                        refills_wanted_.begin() + static_cast<std::ptrdiff_t>(looked));
  return scans;
}

void Windows::CancelRefills() {
  for (const Needs::Scan& asked : std::exchange(refills_under_way_, {})) {
    PagedSet* set = tables_->FindSet(asked.set);
    if (set != nullptr && set->refill() == PagedSet::Refill::kUnderWay) {
      WantRefill(asked.set, set);
    }
  }
}

// --- Evicting.

// False if the job stays: a change of it is not drained or not durable, or a window includes it.
bool Windows::TryEvict(JobNode* node) {
  if (node->unflushed || node->change != 0) return false;
  const Job& job = node->job;
  const JobPlaces places = PlacesOf(job);
  PagedSet* set = tables_->FindSet(StateSetOf(job));
  CHECK(set != nullptr);
  if (places.state_key < set->window_end()) return false;
  PagedSet* ttl = nullptr;
  const SetKey ttl_place = TtlPlaceOf(job);
  QueueState* queue = tables_->queues.Find(job.queue);
  if (queue != nullptr && set == &queue->ready && job.queue == borrower()) return false;
  if (queue != nullptr && places.expires != LogTime::Never()) {
    ttl = &queue->Set(SetKind::kTtl);
    if (ttl_place < ttl->window_end()) return false;
  }
  set->Evict(places.state_key);
  stretch_.Evicted(job, places.state_key);
  if (ttl != nullptr) ttl->Evict(ttl_place);
  // A holder's set is only for collecting it, so it keeps nothing in memory.
  if (!places.holder.none()) {
    tables_->holders.FindSet(places.holder)->Evict(SetKey{0, job.id.value()});
  }
  if (BatchNode* batch = tables_->FindBatchOf(job); batch != nullptr && IsBatchMember(job)) {
    batch->members.Evict({0, job.id.value()});
  }
  if (tables_->queues.FindOwner(job) != nullptr) {
    hot_queues_.RemoveJobs(queue, 1);
    if (HasGroup(job)) groups_.JobEvicted(job);
  }
  std::string key;
  if (HoldsKey(job) && queue != nullptr) key = queue->dedup->At(KeyPlaceOf(job.id)).first;
  tables_->jobs.Remove(node);
  if (!key.empty()) dedups_->TryEvict(queue->record.id, key);
  return true;
}

void Windows::EvictJobsOutside() {
  for (const JobId id : std::exchange(jobs_outside_window_, {})) {
    if (JobNode* node = tables_->jobs.Find(id)) TryEvict(node);
  }
}

void Windows::EvictOutsideIfMany() {
  if (jobs_outside_window_.size() > kOutsideWindowMax) EvictJobsOutside();
  if (groups_.loaded() > kOutsideWindowMax) groups_.EvictLoaded();
  if (dedups_outside_window_.size() > kOutsideWindowMax) {
    for (const DedupRef& ref : std::exchange(dedups_outside_window_, {})) {
      dedups_->TryEvict(ref.queue, ref.key);
    }
  }
}

void Windows::EvictBeyondWindow(const PagedSet& set) {
  std::vector<SetKey> beyond;
  const PagedSet::Tree& tree = set.tree();
  for (auto it = tree.lower_bound(set.window_end()); it != tree.end(); ++it) {
    beyond.push_back(*it);
  }
  for (size_t i = 0; i < beyond.size(); ++i) {
    if (i + kEvictionLookAhead < beyond.size())
      tables_->jobs.Prefetch(JobId(beyond[i + kEvictionLookAhead].id));
    TryEvict(tables_->jobs.FindAt(beyond[i]));
  }
}

// Visits no job. The jobs beyond the new ends leave memory as they are reported flushed.
void Windows::ShrinkWindowsOf(QueueState* queue, size_t members_max) {
  const auto shrink = [members_max](PagedSet* set) {
    if (set != nullptr && set->hot() > members_max + members_max / 4)
      set->ShrinkWindow(members_max);
  };
  for (const SetKind kind : kJobSets) shrink(queue->FindSet(kind));
  shrink(queue->FindSet(SetKind::kDedup));
  for (const SetKind kind : kSetsOfGroups) shrink(queue->FindSet(kind));
}

// Shrinks all windows before it evicts: a job leaves memory only if no window includes it.
void Windows::ShrinkQueue(QueueState* queue, size_t members_max) {
  if (queue->record.id == borrower()) return;
  const size_t slack = members_max / 4;
  PagedSet* over[std::size(kJobSets)];
  size_t count = 0;
  for (const SetKind kind : kJobSets) {
    PagedSet* set = queue->FindSet(kind);
    if (set == nullptr || set->hot() <= members_max + slack) continue;
    set->ShrinkWindow(members_max);
    over[count++] = set;
  }
  for (size_t i = 0; i < count; ++i) EvictBeyondWindow(*over[i]);
  if (queue->groups != nullptr && queue->groups->all.hot() > members_max + slack) {
    for (const SetKind kind : kSetsOfGroups) queue->FindSet(kind)->ShrinkWindow(members_max);
    groups_.EvictBeyondWindows(*queue->groups);
  }
  if (queue->dedup != nullptr) ShrinkDedups(queue, members_max);
}

void Windows::ShrinkDedups(QueueState* queue, size_t members_max) {
  PagedSet& order = queue->dedup->order();
  if (order.hot() <= members_max + members_max / 4) return;
  order.ShrinkWindow(members_max);
  std::vector<std::string> beyond;
  for (auto it = order.tree().lower_bound(order.window_end()); it != order.tree().end(); ++it) {
    beyond.push_back(queue->dedup->At(*it).first);
  }
  for (const std::string& key : beyond) dedups_->TryEvict(queue->record.id, key);
}

// A queue that was used since the cursor last passed keeps its share of memory. Another keeps
// nothing.
void Windows::Sweep(size_t steps) {
  for (; steps > 0 && hot_queues_.size() > 0; --steps) {
    if (DurableRows() <= limits_.hot_jobs_max) return;
    QueueState* queue = hot_queues_.Next();
    ShrinkQueue(queue, queue->referenced ? WindowMax() : 0);
    queue->referenced = false;
  }
}

void Windows::Flushed(const std::vector<JobId>& jobs, const std::vector<DedupRef>& dedups,
                      const std::vector<GroupId>& groups, FlushedPart part) {
  std::vector<QueueId> queues;
  const auto kept = [&](QueueId queue) {
    if (queues.empty() || queues.back() != queue) queues.push_back(queue);
  };
  for (const JobId id : jobs) tables_->jobs.Prefetch(id);
  for (const JobId id : jobs) {
    JobNode* node = tables_->jobs.Find(id);
    if (node == nullptr || node->change != 0) continue;
    SetUnflushed(node, false);
    const QueueId queue = node->job.queue;
    if (!TryEvict(node)) kept(queue);
  }
  for (const DedupRef& dedup : dedups) {
    if (!dedups_->SetFlushed(dedup)) continue;
    if (!dedups_->TryEvict(dedup.queue, dedup.key)) kept(dedup.queue);
  }
  groups_.Flushed(groups, &queues);
  if (part == FlushedPart::kMoreFollow) {
    for (const QueueId id : queues) {
      if (id == borrower()) continue;
      if (QueueState* queue = tables_->queues.Find(id)) ShrinkWindowsOf(queue, WindowMax());
    }
    kept_flushed_.insert(kept_flushed_.end(), queues.begin(), queues.end());
    sweeps_owed_ += jobs.size() / 16;
    return;
  }
  for (const QueueId id : std::exchange(kept_flushed_, {})) kept(id);
  std::sort(queues.begin(), queues.end());
  queues.erase(std::unique(queues.begin(), queues.end()), queues.end());
  const size_t members_max = WindowMax();
  for (const QueueId id : queues) {
    if (QueueState* queue = tables_->queues.Find(id)) ShrinkQueue(queue, members_max);
  }
  EvictJobsOutside();
  groups_.EvictLoaded();
  Sweep(std::exchange(sweeps_owed_, 0) + jobs.size() / 16 + 16);
}

void Windows::CheckInvariants() const {
  size_t unflushed = 0;
  tables_->jobs.ForEach([&](const JobNode& node) { unflushed += node.unflushed ? 1 : 0; });
  CHECK_EQ(unflushed, unflushed_jobs_);
  size_t hot_queues = 0;
  tables_->queues.table().ForEach(
      [&](const QueueState& queue) { hot_queues += queue.hot_jobs > 0 ? 1 : 0; });
  CHECK_EQ(hot_queues, hot_queues_.size());
}

}  // namespace holdfast
