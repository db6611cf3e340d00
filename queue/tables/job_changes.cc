#include "queue/tables/job_changes.h"

#include <utility>

#include "base/check.h"
#include "base/mutant.h"

namespace holdfast {

void JobChanges::Removed(JobNode* node) {
  CHECK(node->change != 0);
  changes_[node->change - 1].node = nullptr;
  for (uint32_t slot = 0; slot < node->job.failure_records.kept(); ++slot) {
    slot_changes_.push_back({node->job.id, slot, std::nullopt});
  }
  if (node->job.note_bytes != 0) Noted(node->job.id, std::nullopt);
  if (node->job.kin.steps != 0 && !MutantIs(Mutant::kStepsLeak)) {
    steps_.push_back({node->job.id, node->job.kin.steps, std::nullopt});
  }
}

void JobChanges::Recorded(JobId id, FailureRecord record) {
  const uint32_t slot = FailureSlotOf(record.number);
  slot_changes_.push_back({id, slot, std::move(record)});
}

void JobChanges::Drain(ChangeSink* sink) {
  for (const Change& change : changes_) {
    const JobPlaces* before = change.created ? nullptr : &change.before;
    if (change.node != nullptr) {
      change.node->change = 0;
      sink->JobChanged(change.id, before, &change.node->job);
    } else if (before != nullptr) {
      sink->JobChanged(change.id, before, nullptr);
    }
  }
  changes_.clear();
  for (const SlotChange& change : std::exchange(slot_changes_, {})) {
    sink->FailureChanged(change.id, change.slot, change.record ? &*change.record : nullptr);
  }
  for (const NoteChange& change : notes_) {
    sink->NoteChanged(change.id, change.note ? &*change.note : nullptr);
  }
  notes_.clear();
  for (const StepChange& change : std::exchange(steps_, {})) {
    change.row.has_value() ? sink->StepAdded(change.id, change.number, *change.row)
                           : sink->StepsGone(change.id, change.number);
  }
  if (notes_.capacity() > 10'000) notes_.shrink_to_fit();
  // The memory that a burst took is given back.
  if (changes_.capacity() > 100'000) changes_.shrink_to_fit();
}

void JobChanges::CheckNode(const JobNode& node) const {
  if (node.change == 0) return;
  const Change& change = changes_[node.change - 1];
  CHECK(change.node == &node);
  CHECK_EQ(change.id, node.job.id);
}

}  // namespace holdfast
