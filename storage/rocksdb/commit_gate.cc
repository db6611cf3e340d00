#include "storage/rocksdb/commit_gate.h"

namespace holdfast {

void CommitGate::WithoutCommits(absl::FunctionRef<void()> work) {
  {
    absl::MutexLock lock(&mutex_);
    is_open_ = false;
    mutex_.Await(absl::Condition(this, &CommitGate::IsEmpty));
  }
  work();
  absl::MutexLock lock(&mutex_);
  is_open_ = true;
  // Otherwise, the next flush could close the gate again before these threads wake.
  committing_.swap(waiting_);
}

void CommitGate::Enter(int job) {
  absl::MutexLock lock(&mutex_);
  (is_open_ ? committing_ : waiting_).insert(job);
  const auto is_admitted = [this, job] {
    mutex_.AssertReaderHeld();
    return committing_.contains(job);
  };
  mutex_.Await(absl::Condition(&is_admitted));
}

void CommitGate::Leave(int job) {
  absl::MutexLock lock(&mutex_);
  committing_.erase(job);
}

}  // namespace holdfast
