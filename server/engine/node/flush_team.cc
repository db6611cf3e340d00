#include "server/engine/node/flush_team.h"

#include <pthread.h>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {

FlushTeam::FlushTeam(size_t size) {
  CHECK(size >= 1);
  for (size_t i = 1; i < size; ++i) {
    helpers_.emplace_back([this] { Help(); });
    pthread_setname_np(helpers_.back().native_handle(), absl::StrCat("flusher/", i).c_str());
  }
}

FlushTeam::~FlushTeam() {
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  for (std::thread& helper : helpers_) helper.join();
}

void FlushTeam::ForEach(size_t count, absl::FunctionRef<void(size_t)> step) {
  absl::MutexLock lock(&mutex_);
  CHECK(step_ == nullptr);
  step_ = &step;
  count_ = count;
  taken_ = done_ = 0;
  RunSteps();
  mutex_.Await(absl::Condition(this, &FlushTeam::IsDone));
  step_ = nullptr;
}

void FlushTeam::Help() {
  absl::MutexLock lock(&mutex_);
  while (!stopping_) {
    mutex_.Await(absl::Condition(this, &FlushTeam::NeedsHelper));
    RunSteps();
  }
}

void FlushTeam::RunSteps() {
  while (taken_ < count_) {
    const absl::FunctionRef<void(size_t)> step = *step_;
    const size_t index = taken_++;
    mutex_.Unlock();
    step(index);
    mutex_.Lock();
    ++done_;
  }
}

}  // namespace holdfast
