#include "server/services/basic/job_outbox.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/status_macros.h"
#include "proto/holdfast/basic/v1/basic.pb.h"
#include "server/api/stack_arena.h"
#include "server/services/basic/basic_messages.h"

namespace holdfast {

size_t JobOutbox::bytes() const {
  size_t bytes = writing_bytes_;
  for (const Waiting& each : waiting_) bytes += each.payload.bytes.size();
  return bytes;
}

void JobOutbox::Add(ExecuteResult&& reserved, MonotonicTime now) {
  CHECK(empty());
  std::vector<Grant>& grants = reserved.outcome.grants;
  CHECK_EQ(grants.size(), reserved.payloads.size());
  added_at_ = now;
  stale_at_ = MonotonicTime::InfiniteFuture();
  for (size_t i = 0; i < grants.size(); ++i) {
    const Job& job = grants[i].job;
    const absl::Duration length = absl::Microseconds(job.current_lease.micros());
    const absl::Duration left = absl::Microseconds((job.due - reserved.TimeOf(i)).micros());
    const LeaseSpan span = {.start = now + std::min(left, length) - length, .length = length};
    stale_at_ = std::min(stale_at_, span.half());
    waiting_.push_back({std::move(grants[i]), std::move(reserved.payloads[i]), span});
  }
}

void JobOutbox::Withdraw(const LeaseRef& lease) {
  std::erase_if(waiting_, [&lease](const Waiting& each) {
    return each.grant.job.id == lease.job && each.grant.job.token == lease.token;
  });
}

absl::StatusOr<std::string> JobOutbox::TakeResponse(size_t jobs, std::string_view call) {
  constexpr size_t kFramingBytes = 5;  // the tag and the length of a job
  StackArena arena;
  auto* const response = arena.New<basic::v1::ReserveResponse>();
  response->set_call(call.data(), call.size());
  size_t count = 0;
  for (size_t bytes = call.size() + kFramingBytes; count < std::min(jobs, waiting_.size());
       ++count) {
    basic::v1::Job* const job = response->add_jobs();
    RETURN_IF_ERROR(FillBasicJob(waiting_[count].grant, waiting_[count].payload, wall_shift_, job));
    bytes += job->ByteSizeLong() + kFramingBytes;
    if (count > 0 && bytes > kResponseBytesMax) {
      response->mutable_jobs()->RemoveLast();
      break;
    }
  }
  std::vector<Grant> grants;
  grants.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    Grant& grant = waiting_[i].grant;
    slots_->Take({grant.job.id, grant.job.token}, waiting_[i].span);
    grants.push_back(std::move(grant));
  }
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<ptrdiff_t>(count));
  writing_ = HandOut(returns_, grants);
  std::string encoded = response->SerializeAsString();
  writing_bytes_ = encoded.size();
  return encoded;
}

void JobOutbox::Written(MonotonicTime now) {
  for (const LeaseRef& lease : writing_.leases()) slots_->Sent(lease, now);
  writing_bytes_ = 0;
  writing_.MarkDelivered();
}

void JobOutbox::CutOff() {
  if (writing_bytes_ <= kClientBytesDefault) return Unwritten();
  writing_.MarkDelivered();
}

void JobOutbox::Unwritten() {
  for (const LeaseRef& lease : writing_.leases()) slots_->Free(lease);
  writing_.GiveBack();
}

void JobOutbox::GiveBackWaiting() {
  std::vector<Grant> grants;
  for (Waiting& each : std::exchange(waiting_, {})) grants.push_back(std::move(each.grant));
  HandOut(returns_, grants).GiveBack();
}

}  // namespace holdfast
