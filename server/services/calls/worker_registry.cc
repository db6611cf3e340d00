#include "server/services/calls/worker_registry.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

constexpr size_t kWorkerTextBytesMax = 255;
constexpr size_t kWorkerQueuesMax = 32;
constexpr size_t kGoneWorkersMax = 4096;
constexpr size_t kPolledQueuesMax = 16'384;
constexpr size_t kUnaryLeasesMax = 65'536;
constexpr absl::Duration kGoneWorkerIsKeptFor = absl::Hours(1);
constexpr absl::Duration kPollerIsActiveFor = absl::Minutes(1);
// The end of the year 9999. A later Timestamp has no JSON form, and would break the whole list.
constexpr int64_t kWorkerStartSecondsMax = 253'402'300'799;

std::string WorkerText(std::string_view text) {
  text = text.substr(0, kWorkerTextBytesMax);
  while (!IsUtf8(text)) text.remove_suffix(1);
  return std::string(text);
}

std::vector<WorkerRow> FirstWorkerRows(std::vector<WorkerRow> rows, size_t limit) {
  std::sort(rows.begin(), rows.end(), [](const WorkerRow& a, const WorkerRow& b) {
    return std::tie(a.state, a.name, a.arrived) < std::tie(b.state, b.name, b.arrived);
  });
  rows.resize(std::min(rows.size(), limit));
  return rows;
}

}  // namespace

struct WorkerRegistry::Entry {
  // Guarded by Tables::mutex, which is taken first.
  Holder holder;
  std::string poller_key;  // empty unless kReserve
  size_t presences = 0;
  MonotonicTime left;
  std::list<std::shared_ptr<Entry>>::iterator place;

  absl::Mutex mutex;
  WorkerRow row ABSL_GUARDED_BY(mutex);

  WorkerRow Copy() {
    absl::MutexLock lock(&mutex);
    return row;
  }
};

struct WorkerRegistry::Tables {
  struct UnaryLease {
    JobId job;
    LeaseToken token;
    std::weak_ptr<Entry> worker;
  };

  absl::Mutex mutex;
  std::list<std::shared_ptr<Entry>> present ABSL_GUARDED_BY(mutex);
  std::list<std::shared_ptr<Entry>> gone ABSL_GUARDED_BY(mutex);  // in the order of leaving
  absl::flat_hash_map<std::string, std::shared_ptr<Entry>> pollers ABSL_GUARDED_BY(mutex);
  std::map<Holder, Entry*> holders ABSL_GUARDED_BY(mutex);
  std::deque<UnaryLease> leases ABSL_GUARDED_BY(mutex);
  std::set<Entry*> stuck ABSL_GUARDED_BY(mutex);  // all are present
  absl::flat_hash_map<std::string, MonotonicTime> last_polls ABSL_GUARDED_BY(mutex);  // by queue
  MonotonicTime known_since ABSL_GUARDED_BY(mutex) = MonotonicTime::Now();

  void Record(Entry* entry, const WorkerReport& report) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    absl::MutexLock lock(&entry->mutex);
    entry->row.abandoned_handlers = report.abandoned_handlers;
    entry->row.has_no_call = report.has_no_call;
    if (report.is_silent != entry->row.silent_since.has_value()) {
      entry->row.silent_since =
          report.is_silent ? std::optional(MonotonicTime::Now()) : std::nullopt;
    }
    if (!report.stuck) {
      stuck.erase(entry);
      entry->row.stuck_since.reset();
    } else if (stuck.insert(entry).second) {
      entry->row.stuck_since = MonotonicTime::Now();
    }
  }

  void ForgetOldest(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    while (!gone.empty() &&
           (gone.size() > kGoneWorkersMax || now - gone.front()->left > kGoneWorkerIsKeptFor)) {
      pollers.erase(gone.front()->poller_key);
      holders.erase(gone.front()->holder);
      gone.pop_front();
    }
  }
};

WorkerRegistry::WorkerRegistry() : tables_(std::make_unique<Tables>()) {}
WorkerRegistry::~WorkerRegistry() = default;

std::unique_ptr<WorkerPresence> WorkerRegistry::Arrive(const WorkerArrival& arrival) {
  const MonotonicTime now = MonotonicTime::Now();
  std::string name = WorkerText(arrival.name);
  std::string key;
  if (arrival.protocol == WorkerProtocol::kReserve && !arrival.queues.empty()) {
    key = absl::StrCat(arrival.queues.front(), " ", arrival.start_unix_seconds, " ", name);
  }
  Tables& tables = *tables_;
  std::shared_ptr<Entry> entry;
  {
    absl::MutexLock lock(&tables.mutex);
    if (const auto known = tables.pollers.find(key); known != tables.pollers.end()) {
      entry = known->second;
      if (entry->presences == 0)
        tables.present.splice(tables.present.end(), tables.gone, entry->place);
    } else {
      // Not make_shared: the weak pointers of old leases would keep the whole entry allocated.
      entry = std::make_unique<Entry>();
      entry->holder = arrival.holder;
      entry->poller_key = key;
      entry->place = tables.present.insert(tables.present.end(), entry);
      if (!key.empty()) tables.pollers[key] = entry;
      if (!arrival.holder.none()) tables.holders[arrival.holder] = entry.get();
      absl::MutexLock row_lock(&entry->mutex);
      WorkerRow& row = entry->row;
      row.protocol = arrival.protocol;
      row.name = std::move(name);
      row.version = WorkerText(arrival.version);
      row.address = WorkerText(arrival.address);
      row.start_unix_seconds =
          std::clamp<int64_t>(arrival.start_unix_seconds, 0, kWorkerStartSecondsMax);
      row.knows_waits = arrival.knows_waits;
      row.arrived = row.heard = now;
    }
    ++entry->presences;
  }
  auto presence = std::make_unique<WorkerPresence>(&tables, std::move(entry));
  presence->Watches(arrival.queues);
  presence->Heard();
  return presence;
}

void WorkerRegistry::NotePoll(std::span<const std::string> queues) {
  const MonotonicTime now = MonotonicTime::Now();
  absl::MutexLock lock(&tables_->mutex);
  if (tables_->last_polls.size() > kPolledQueuesMax) {
    tables_->last_polls.clear();
    tables_->known_since = now;
  }
  for (const std::string& queue : queues) {
    if (queue.size() <= kWorkerTextBytesMax) tables_->last_polls[queue] = now;
  }
}

WorkerRegistry::Polls WorkerRegistry::PollsOf(const std::string& queue) const {
  absl::MutexLock lock(&tables_->mutex);
  const MonotonicTime now = MonotonicTime::Now();
  const auto last = tables_->last_polls.find(queue);
  return {
      .has_any = last != tables_->last_polls.end() && now - last->second <= kGoneWorkerIsKeptFor,
      .known_for = now - tables_->known_since};
}

std::vector<WorkerRow> WorkerRegistry::List(const std::function<bool(const WorkerRow&)>& wanted,
                                            size_t limit) const {
  const MonotonicTime now = MonotonicTime::Now();
  // Reserves wait for this lock, so the rows are copied outside it.
  std::vector<std::pair<std::shared_ptr<Entry>, bool>> entries;
  {
    Tables& tables = *tables_;
    absl::MutexLock lock(&tables.mutex);
    tables.ForgetOldest(now);
    for (const auto& entry : tables.present) entries.emplace_back(entry, true);
    for (const auto& entry : tables.gone) {
      entries.emplace_back(entry,
                           !entry->poller_key.empty() && now - entry->left < kPollerIsActiveFor);
    }
  }
  std::vector<WorkerRow> rows;
  for (const auto& [entry, is_active] : entries) {
    WorkerRow row = entry->Copy();
    if (!is_active && row.state == WorkerState::kActive) row.state = WorkerState::kStopped;
    if (wanted(row)) rows.push_back(std::move(row));
  }
  return FirstWorkerRows(std::move(rows), limit);
}

std::vector<WorkerRow> WorkerRegistry::Stuck(size_t limit) const {
  std::vector<WorkerRow> rows;
  {
    absl::MutexLock lock(&tables_->mutex);
    for (Entry* const entry : tables_->stuck) {
      if (rows.size() == limit) break;
      rows.push_back(entry->Copy());
    }
  }
  return FirstWorkerRows(std::move(rows), limit);
}

std::vector<std::optional<WorkerRow>> WorkerRegistry::HoldersOf(
    std::span<const Lease> leases) const {
  std::vector<std::optional<WorkerRow>> rows(leases.size());
  absl::flat_hash_map<std::pair<JobId, LeaseToken>, size_t> unary;
  Tables& tables = *tables_;
  absl::MutexLock lock(&tables.mutex);
  for (size_t i = 0; i < leases.size(); ++i) {
    if (leases[i].holder.none()) unary[{leases[i].job, leases[i].token}] = i;
    const auto known = tables.holders.find(leases[i].holder.Original());
    if (known == tables.holders.end()) continue;
    WorkerRow& row = rows[i].emplace(known->second->Copy());
    if (known->second->presences == 0 && row.state == WorkerState::kActive) {
      row.state = WorkerState::kStopped;
    }
  }
  for (auto lease = tables.leases.rbegin(); lease != tables.leases.rend() && !unary.empty();
       ++lease) {
    const auto found = unary.find(std::pair(lease->job, lease->token));
    if (found == unary.end()) continue;
    if (const std::shared_ptr<Entry> worker = lease->worker.lock())
      rows[found->second] = worker->Copy();
    unary.erase(found);
  }
  return rows;
}

WorkerPresence::WorkerPresence(WorkerRegistry::Tables* tables,
                               std::shared_ptr<WorkerRegistry::Entry> entry)
    : tables_(tables), entry_(std::move(entry)) {}

WorkerPresence::~WorkerPresence() {
  absl::MutexLock lock(&tables_->mutex);
  if (--entry_->presences > 0) return;
  if (entry_->poller_key.empty()) tables_->Record(entry_.get(), {});  // Pollers never report.
  entry_->left = MonotonicTime::Now();
  tables_->gone.splice(tables_->gone.end(), tables_->present, entry_->place);
  tables_->ForgetOldest(entry_->left);
}

void WorkerPresence::Heard() {
  absl::MutexLock lock(&entry_->mutex);
  entry_->row.heard = MonotonicTime::Now();
}

void WorkerPresence::Holds(size_t jobs) {
  absl::MutexLock lock(&entry_->mutex);
  if (entry_->row.held_jobs == 0 && jobs > 0) entry_->row.busy_since = MonotonicTime::Now();
  entry_->row.held_jobs = jobs;
}

void WorkerPresence::Credits(WorkerCredits credits) {
  absl::MutexLock lock(&entry_->mutex);
  entry_->row.lacks_credits_since =
      credits == WorkerCredits::kLacking ? std::optional(MonotonicTime::Now()) : std::nullopt;
}

void WorkerPresence::Reports(const WorkerReport& report) {
  absl::MutexLock lock(&tables_->mutex);
  if (entry_->poller_key.empty()) tables_->Record(entry_.get(), report);
}

void WorkerPresence::Watches(std::span<const std::string> queues) {
  queues = queues.first(std::min(queues.size(), kWorkerQueuesMax));
  absl::MutexLock lock(&entry_->mutex);
  entry_->row.queues.assign(queues.begin(), queues.end());
}

void WorkerPresence::Granted(std::span<const Grant> grants) {
  absl::MutexLock lock(&tables_->mutex);
  for (const Grant& grant : grants) {
    if (tables_->leases.size() == kUnaryLeasesMax) tables_->leases.pop_front();
    tables_->leases.push_back({grant.job.id, grant.job.token, entry_});
  }
}

void WorkerPresence::Lost() {
  Reports({});
  absl::MutexLock lock(&entry_->mutex);
  entry_->row.state = WorkerState::kLost;
}

}  // namespace holdfast
