#include "queue/tables/dedup_keys.h"

#include <cstddef>
#include <memory>

#include "base/mutant.h"

namespace holdfast {
namespace {

constexpr size_t kAbsentKeysMax = 65536;

}  // namespace

void DedupKeys::Add(QueueState* queue, std::string_view key, JobId job, LogTime expires,
                    LogTime window_end, KeyNote note) {
  if (queue->dedup == nullptr) queue->dedup = std::make_unique<DedupTable>();
  const Key place(queue->record.id, key);
  MarkChanged(place, nullptr);
  absent_.erase(place);
  queue->dedup->Add(key, job, expires, window_end, note);
  ++queue->record.dedup_count;
  tables_->queues.LowerDeadline(queue, expires);
}

void DedupKeys::Remove(QueueState* queue, SetKey place) {
  tables_->queues.MarkChanged(queue);
  const DedupTable::Item& item = queue->dedup->At(place);
  Key key(queue->record.id, item.first);
  MarkChanged(key, &item.second);
  queue->dedup->Remove(key.second);
  absent_.insert(std::move(key));
  --queue->record.dedup_count;
}

void DedupKeys::RemovePurged(const SetRef& ref, SetKey place) {
  const DedupTable::Item& item = tables_->purged.FindDedups(ref.queue)->At(place);
  Key key(ref.queue, item.first);
  MarkChanged(key, &item.second);
  tables_->purged.RemoveDedup(ref, key.second);
  absent_.insert(std::move(key));
}

void DedupKeys::Release(QueueState* queue, JobId job, LogTime now, KeyNote note) {
  const DedupTable::Item& item = queue->dedup->At(KeyPlaceOf(job));
  const LogTime window_end = item.second.window_end;
  if (window_end <= now || MutantIs(Mutant::kWindowEndsWithJob))
    return Remove(queue, KeyPlaceOf(job));
  const std::string key = item.first;
  note.was_cancelled = item.second.note.was_cancelled;
  Remove(queue, KeyPlaceOf(job));
  Add(queue, key, job, window_end, LogTime(), note);
}

void DedupKeys::NoteCancelled(QueueState* queue, JobId job) {
  const auto& [key, entry] = queue->dedup->At(KeyPlaceOf(job));
  if (entry.window_end == LogTime()) return;
  KeyNote note = entry.note;
  note.was_cancelled = 1;
  SetNote(queue, key, note);
}

void DedupKeys::SetNote(QueueState* queue, std::string_view key, KeyNote note) {
  // A copy, because `key` may point into the entry.
  const auto [name, entry] = *queue->dedup->Find(key);
  Remove(queue, DedupTable::PlaceOf(entry));
  Add(queue, name, entry.job, entry.expires, entry.window_end, note);
}

void DedupKeys::MarkChanged(const Key& key, const DedupTable::Entry* before) {
  if (!changed_.insert(key).second) return;
  Change change;
  change.key = key;
  change.existed = before != nullptr;
  if (before != nullptr) {
    change.before = DedupTable::RecordOf(key.first, key.second, *before);
  }
  changes_.push_back(std::move(change));
}

void DedupKeys::Load(const DedupRecord& record) {
  DedupTable* table = tables_->FindDedups(record.queue);
  if (table == nullptr || table->order().complete()) return;
  if (IsAbsent(record.queue, record.key)) return;
  if (table->Find(record.key) == nullptr) table->Load(record);
}

void DedupKeys::NoteAbsent(QueueId queue, std::string_view key) {
  const DedupTable* table = tables_->FindDedups(queue);
  // The key may have been added since it was looked for.
  if (table != nullptr && table->Find(key) != nullptr) return;
  absent_.emplace(queue, key);
}

bool DedupKeys::IsAbsent(QueueId queue, std::string_view key) const {
  return absent_.contains(Key(queue, key));
}

bool DedupKeys::SetFlushed(const DedupRef& ref) {
  DedupTable* table = tables_->FindDedups(ref.queue);
  DedupTable::Item* item = table == nullptr ? nullptr : table->Find(ref.key);
  if (item == nullptr || changed_.contains(Key(ref.queue, ref.key))) return false;
  item->second.unflushed = false;
  return true;
}

bool DedupKeys::TryEvict(QueueId queue, std::string_view key) {
  DedupTable* table = tables_->FindDedups(queue);
  const DedupTable::Item* item = table == nullptr ? nullptr : table->Find(key);
  // An entry that has changed since the last drain is also unflushed.
  if (item == nullptr || item->second.unflushed) return false;
  if (DedupTable::PlaceOf(item->second) < table->order().window_end()) return false;
  const bool is_unique = item->second.expires == LogTime::Never();
  if (is_unique && tables_->jobs.Find(item->second.job) != nullptr) return false;
  table->Evict(key);
  return true;
}

void DedupKeys::DrainChanges(ChangeSink* sink) {
  for (const Change& change : changes_) {
    const auto& [queue, key] = change.key;
    const DedupRecord* before = change.existed ? &change.before : nullptr;
    const DedupTable* table = tables_->FindDedups(queue);
    const DedupTable::Item* item = table == nullptr ? nullptr : table->Find(key);
    if (item != nullptr) {
      const DedupRecord after = DedupTable::RecordOf(queue, key, item->second);
      sink->DedupChanged(queue, key, before, &after);
    } else if (before != nullptr) {
      sink->DedupChanged(queue, key, before, nullptr);
    }
  }
  changes_.clear();
  changed_.clear();
  // From here on the shell knows what was deleted until now.
  if (absent_.size() > kAbsentKeysMax) absent_.clear();
}

}  // namespace holdfast
