#include "server/services/outbox/batch_finisher.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/mutant.h"
#include "queue/model/command.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/services/outbox/arrivals.h"

namespace holdfast {
namespace {

constexpr size_t kFinishesInFlightMax = 256;
constexpr size_t kFinishBytesInFlightMax = 1 << 20;
constexpr int64_t kFinishRetryMicros = 200'000;
// Each scan looks at the batches that have to wait. This much rest for each of them keeps that to a
// fraction of the loop's time.
constexpr int64_t kRestMicrosPerWaitingBatch = 20;

}  // namespace

void BatchFinisher::OnLeaderStart() {
  batches_ = &TravelQueries(host_->machine()).batches();
  ended_ = batches_->ended().size();
  ScanIn(0);
}

// If one batch ends in the entry that finishes another, the answer to that one starts a scan.
void BatchFinisher::OnApplied() {
  const size_t ended = batches_->ended().size();
  if (std::exchange(ended_, ended) != ended) ScanIn(0);
}

void BatchFinisher::ScanIn(int64_t micros) {
  if (batches_ == nullptr || batches_->ended().empty()) return;
  const int64_t at = std::max(loop_->MonotonicMicros() + micros, rest_until_micros_);
  timer_.Set(loop_, at, [this] {
    if (batches_ != nullptr) Scan();
  });
}

void BatchFinisher::Scan() {
  if (!gate_->Check().ok() && !gate_->HasReserveLeft()) return ScanIn(kFinishRetryMicros);
  int64_t waiting = 0;
  // Proposing only queues a command, so the table does not change during the loop.
  for (const BatchId id : batches_->ended()) {
    if (in_flight_.size() >= kFinishesInFlightMax || in_flight_bytes_ >= kFinishBytesInFlightMax) {
      break;
    }
    if (!in_flight_.contains(id) && !Propose(*batches_->Find(id))) ++waiting;
  }
  rest_until_micros_ = loop_->MonotonicMicros() + waiting * kRestMicrosPerWaitingBatch;
  ScanIn(kFinishRetryMicros);
}

bool BatchFinisher::Propose(const BatchNode& batch) {
  const Outbox& outbox = TravelQueries(host_->machine()).outbox();
  for (const std::string* const bytes : {&batch.row.on_success, &batch.row.on_end}) {
    if (bytes->empty()) continue;
    const absl::StatusOr<AddressedJob> job = DecodeAddressedJob(*bytes);
    if (!job.ok() || !outbox.HasRoom(job->queue)) return false;
  }
  const absl::StatusOr<std::vector<std::string>> encoded = EncodeFollowUpsOf(batch.row);
  if (!encoded.ok()) return false;
  FinishBatchCommand command = {.batch = batch.id};
  for (const std::string& bytes : *encoded) {
    command.follow_ups.push_back(DecodeAddressedJob(bytes).value());
  }
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = std::move(command)});
  if (MutantIs(Mutant::kFollowUpTwice) && batch.id.value() % 3 == 0) {
    Submission repeat;
    repeat.command = submission.command;
    host_->Submit(std::move(repeat));
  }
  in_flight_.insert(batch.id);
  in_flight_bytes_ += submission.command.size();
  submission.done = [this, id = batch.id,
                     bytes = submission.command.size()](const ExecuteResult& result) {
    in_flight_.erase(id);
    in_flight_bytes_ -= bytes;
    const bool is_done = result.status.ok() && result.outcome.code == OutcomeCode::kOk;
    ScanIn(is_done ? 0 : kFinishRetryMicros);
  };
  host_->Submit(std::move(submission));
  return true;
}

}  // namespace holdfast
