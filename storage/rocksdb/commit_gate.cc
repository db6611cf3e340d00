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
}

void CommitGate::Enter(int job) {
  absl::MutexLock lock(&mutex_, absl::Condition(&is_open_));
  committing_.insert(job);
}

void CommitGate::Leave(int job) {
  absl::MutexLock lock(&mutex_);
  committing_.erase(job);
}

}  // namespace holdfast
