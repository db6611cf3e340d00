#include "queue/tables/batch_table.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/records.h"
#include "queue/model/state_hash.h"

namespace holdfast {

uint64_t BatchTable::BytesOf(const BatchRow& row) {
  return 640 + row.queue.size() + row.name.size() + row.on_success.size() + row.on_end.size();
}

BatchNode* BatchTable::Find(const Name& name) const {
  for (const ByName* const batches : {&running_, &finished_}) {
    const auto found = batches->find(name);
    if (found != batches->end()) return found->second;
  }
  return nullptr;
}

bool BatchTable::HasRoom(std::string_view queue, uint64_t bytes) const {
  const auto found = queue_bytes_.find(queue);
  const uint64_t own = found == queue_bytes_.end() ? 0 : found->second;
  return bytes_ + bytes <= kShardBytesMax && own + bytes <= kQueueBytesMax;
}

uint64_t BatchTable::Hash() const {
  uint64_t hash = unchanged_hash_;
  for (const BatchId id : changed_) {
    if (const BatchNode* batch = Find(id)) hash += HashOf(id, batch->row);
  }
  return hash;
}

void BatchTable::Index(BatchNode* batch) {
  const BatchRow& row = batch->row;
  if (row.state == BatchState::kFinished) {
    finished_.emplace(Name(row.queue, row.name), batch);
    expiry_.emplace(row.ended + row.keep, batch->id);
    return;
  }
  running_.emplace(Name(row.queue, row.name), batch);
  bytes_ += BytesOf(row);
  queue_bytes_[row.queue] += BytesOf(row);
  if (row.state == BatchState::kEnded) ended_.insert(batch->id);
  if (row.cancel_requested && batch->members.total() > 0) cancelling_.insert(batch->id);
}

void BatchTable::Unindex(BatchNode* batch) {
  const BatchRow& row = batch->row;
  if (row.state == BatchState::kFinished) {
    finished_.erase(Name(row.queue, row.name));
    expiry_.erase({row.ended + row.keep, batch->id});
    return;
  }
  running_.erase(Name(row.queue, row.name));
  bytes_ -= BytesOf(row);
  const auto own = queue_bytes_.find(row.queue);
  own->second -= BytesOf(row);
  if (own->second == 0) queue_bytes_.erase(own);
  ended_.erase(batch->id);
  cancelling_.erase(batch->id);
}

BatchNode* BatchTable::Insert(BatchId id, BatchRow row) {
  std::unique_ptr<BatchNode>& batch = by_id_[id];
  CHECK(batch == nullptr);
  batch = std::make_unique<BatchNode>();
  batch->id = id;
  batch->members = PagedSet::Cold(row.members());
  batch->row = std::move(row);
  unchanged_hash_ += HashOf(id, batch->row);
  Index(batch.get());
  return batch.get();
}

void BatchTable::Restore(BatchId id, const BatchRow& row) { Insert(id, row); }

BatchNode* BatchTable::Open(BatchId id, BatchRow row) {
  BatchNode* const batch = Insert(id, std::move(row));
  Change(batch);
  return batch;
}

BatchRow& BatchTable::Change(BatchNode* batch) {
  if (!std::exchange(batch->changed, true)) {
    unchanged_hash_ -= HashOf(batch->id, batch->row);
    changed_.push_back(batch->id);
  }
  return batch->row;
}

void BatchTable::Amend(BatchNode* batch, const BatchChange& change) {
  BatchRow& row = Change(batch);
  if (change.keep != LogDuration()) row.keep = change.keep;
  row.is_strict |= change.strict;
  row.is_strict_by_default &= !change.strict;
  if (!change.has_follow_up()) return;
  Unindex(batch);
  if (!change.on_success.empty()) row.on_success = change.on_success;
  if (!change.on_end.empty()) row.on_end = change.on_end;
  row.on_success.shrink_to_fit();  // the bounds count their sizes
  row.on_end.shrink_to_fit();
  Index(batch);
}

void BatchTable::Tie(BatchNode* batch, const Job& job) {
  BatchRow& row = Change(batch);
  if (job.tie == BatchTie::kFailed) ++row.failed_members;
  if (job.tie == BatchTie::kStopping) ++row.stopping;
  if (!IsBatchMember(job)) return;
  batch->members.Add({0, job.id.value()});
  if (row.cancel_requested) cancelling_.insert(batch->id);
}

void BatchTable::Untie(BatchNode* batch, const Job& job) {
  BatchRow& row = Change(batch);
  if (job.tie == BatchTie::kFailed) --row.failed_members;
  if (job.tie == BatchTie::kStopping) --row.stopping;
  if (IsBatchMember(job)) batch->members.Remove({0, job.id.value()});
  if (batch->members.total() == 0) cancelling_.erase(batch->id);
}

void BatchTable::Add(BatchNode* batch, Job* job) {
  BatchRow& row = Change(batch);
  ++row.counts.total;
  job->part_of = BatchOrParent::OfBatch(batch->id);
  job->tie = job->is_cancelled ? BatchTie::kStopping : BatchTie::kPending;
  if (job->state == JobState::kBuried) {
    ++row.counts.failed;
    job->tie = BuriedTieIn(row);
  }
  Tie(batch, *job);
}

void BatchTable::Retie(Job* job, BatchTie tie, LogTime now) {
  BatchNode* const batch = Find(job->part_of.batch());
  if (batch == nullptr) {
    job->tie = BatchTie::kNamed;
    return;
  }
  uint64_t& failed = Change(batch).counts.failed;
  if (!IsAwaitedByBatch(*job)) --failed;
  Untie(batch, *job);
  job->tie = tie;
  Tie(batch, *job);
  if (!IsAwaitedByBatch(*job)) ++failed;
  Settle(batch, now);
}

void BatchTable::Leave(Job* job, MemberEnd end, LogTime now) {
  if (BatchNode* const batch = Find(job->part_of.batch())) {
    BatchCounts& counts = Change(batch).counts;
    if (IsAwaitedByBatch(*job)) {
      if (end == MemberEnd::kDone) ++counts.done;
      if (end == MemberEnd::kFailed) ++counts.failed;
      if (end == MemberEnd::kCancelled) ++counts.cancelled;
    }
    Untie(batch, *job);
    Settle(batch, now);
  }
  job->part_of = {};
  job->tie = BatchTie::kPending;
}

void BatchTable::HandOver(Job* from, Job* to) {
  to->part_of = from->part_of;
  to->tie = from->tie;
  if (BatchNode* const batch = Find(from->part_of.batch())) {
    Tie(batch, *to);
    Untie(batch, *from);
  }
  from->part_of = {};
  from->tie = BatchTie::kPending;
}

void BatchTable::Close(BatchNode* batch, LogTime now) {
  Change(batch).state = BatchState::kClosed;
  Settle(batch, now);
}

void BatchTable::Cancel(BatchNode* batch, LogTime now) {
  Change(batch).cancel_requested = true;
  if (batch->members.total() > 0) cancelling_.insert(batch->id);
  Close(batch, now);
}

void BatchTable::Settle(BatchNode* batch, LogTime now) {
  const BatchRow& before = batch->row;
  const bool may_end =
      before.state == BatchState::kClosed ||
      (before.state == BatchState::kOpen && MutantIs(Mutant::kFollowUpBeforeClose));
  if (!may_end || before.counts.pending() > 0 || before.arriving > 0) return;
  if (before.cancel_requested && before.failed_members > 0) return;
  BatchRow& row = Change(batch);
  Unindex(batch);
  if (row.cancel_requested || row.counts.done < row.counts.total) {
    std::string().swap(row.on_success);
  }
  const bool has_follow_up = !row.on_success.empty() || !row.on_end.empty();
  row.state = has_follow_up ? BatchState::kEnded : BatchState::kFinished;
  row.ended = now;
  if (row.failed_members == 0) batch->members = PagedSet();
  Index(batch);
}

void BatchTable::Finish(BatchNode* batch) {
  BatchRow& row = Change(batch);
  Unindex(batch);
  row.state = BatchState::kFinished;
  std::string().swap(row.on_success);
  std::string().swap(row.on_end);
  Index(batch);
}

void BatchTable::Remove(BatchNode* batch) {
  Change(batch);
  Unindex(batch);
  const BatchId id = batch->id;
  by_id_.erase(id);
}

size_t BatchTable::Collect(LogTime now, size_t room) {
  size_t done = 0;
  for (; done < room && Earliest() <= now; ++done) Remove(Find(expiry_.begin()->second));
  return done;
}

void BatchTable::RemoveAllOf(std::string_view queue) {
  for (const ByName* const batches : {&running_, &finished_}) {
    for (;;) {
      const auto first = batches->lower_bound(Name(queue, ""));
      if (first == batches->end() || first->first.first != queue) break;
      Remove(first->second);
    }
  }
}

void BatchTable::DrainChanges(ChangeSink* sink) {
  if (changed_.empty()) return;
  for (const BatchId id : std::exchange(changed_, {})) {
    BatchNode* const batch = Find(id);
    if (batch == nullptr) {
      sink->RowChanged(BatchKey{id}, nullptr);
      continue;
    }
    batch->changed = false;
    unchanged_hash_ += HashOf(id, batch->row);
    const SmallRow row(batch->row);
    sink->RowChanged(BatchKey{id}, &row);
  }
}

}  // namespace holdfast
