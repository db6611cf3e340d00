// WorkStreamCall: telling the worker.

#include <string>
#include <utility>

#include "base/executor.h"
#include "server/services/jobs/work_stream.h"

namespace holdfast {

void WorkStreamCall::Write() {
  HandOut ended;
  {
    absl::MutexLock lock(&mutex_);
    if (!outbox_.jobs.empty()) ended = outbox_.TakeEnded(MonotonicTime::Now());
    for (const LeaseRef& lease : ended.leases()) budget_.Refund(lease);
    outbox_.MoveMessageTo(&writing_outbox_);
  }
  ended.GiveBack();
  const LogDuration shift = environment_.wall_shift.Now();
  HandOut left_out;
  std::string encoded;
  const absl::Status status = writing_outbox_.Encode(shift, &encoded, &left_out);
  if (!status.ok()) {
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      ++acting_;
      End(FailureOf(status).ToGrpc(), &next);
      next.give_back.Append(std::move(left_out));
    }
    Act(&next);
  }
  call_->StartWrite(std::move(encoded));
}

void WorkStreamCall::WriteSoon() {
  call_->loop()->Post([this] {
    {
      absl::MutexLock lock(&mutex_);
      ++acting_;
    }
    Next next;
    next.write = true;
    Act(&next);
  });
}

void WorkStreamCall::OnWriteDone(bool ok) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    writing_ = false;
    if (ok) {
      writing_outbox_.hand_out.MarkDelivered();
      writing_outbox_ = WorkOutbox();  // lets go of the payloads
      Decide(&next);
    } else {
      // The stream is broken: these jobs never left.
      next.give_back = std::move(writing_outbox_.hand_out);
      Break(&next);
    }
  }
  Act(&next);
}

}  // namespace holdfast
