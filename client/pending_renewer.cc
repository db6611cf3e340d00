#include "client/pending_renewer.h"

#include <algorithm>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "client/client.h"

namespace holdfast {

PendingRenewer::~PendingRenewer() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
    wake_.Signal();
  }
  if (thread_.joinable()) thread_.join();
}

absl::Status PendingRenewer::Start() {
  const absl::MutexLock lock(&mutex_);
  try {
    if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(
        absl::StrCat("could not start a thread to renew pending jobs: ", error.what()));
  }
  return absl::OkStatus();
}

void PendingRenewer::Add(const v1::PendingJob& job, absl::Duration timeout) {
  // The server takes 0 for its default.
  const absl::Duration interval = std::max(timeout, absl::Seconds(1)) / 4;
  const absl::MutexLock lock(&mutex_);
  jobs_[job.job_id()] = {job, interval};
  next_ = std::min(next_, MonotonicTime::Now() + interval);
  wake_.Signal();
}

void PendingRenewer::Remove(uint64_t id) {
  const absl::MutexLock lock(&mutex_);
  jobs_.erase(id);
}

void PendingRenewer::Run() {
  const absl::MutexLock lock(&mutex_);
  while (!stopping_) {
    if (const MonotonicTime now = MonotonicTime::Now(); now < next_) {
      wake_.WaitWithTimeout(&mutex_, next_ - now);
    } else {
      RenewAll();
    }
  }
}

void PendingRenewer::RenewAll() {
  constexpr int kRenewalsPerCall = 1000;
  const MonotonicTime now = MonotonicTime::Now();
  next_ = MonotonicTime::InfiniteFuture();
  // Later jobs wait for the next round, so that this one ends.
  const uint64_t last = jobs_.empty() ? 0 : jobs_.rbegin()->first;
  for (auto it = jobs_.begin(); it != jobs_.end() && it->first <= last && !stopping_;) {
    v1::SettlePendingRequest request;
    request.set_action(v1::PENDING_ACTION_RENEW);
    for (; it != jobs_.end() && request.jobs_size() < kRenewalsPerCall; ++it) {
      *request.add_jobs() = it->second.job;
      next_ = std::min(next_, now + it->second.interval);
    }
    mutex_.Unlock();
    // The next round tries again. Release and Cancel report a job that has timed out.
    client_->Call(&v1::Holdfast::Stub::SettlePending, request).IgnoreError();
    mutex_.Lock();
    it = jobs_.upper_bound(request.jobs().rbegin()->job_id());
  }
}

}  // namespace holdfast
