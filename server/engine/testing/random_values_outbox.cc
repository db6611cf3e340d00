// The values of random_values.h that concern the outbox, batches and workflows.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {

std::string_view RandomValues::ValidName() {
  const size_t size = prng_.Chance(1, 10) ? 1 + prng_.Below(kQueueNameBytesMax) : 1;
  return kept_.emplace_back(size, static_cast<char>('a' + prng_.Below(3)));
}

Provenance RandomValues::AnyProvenance() {
  Provenance provenance;
  if (prng_.Chance(1, 2)) {
    const BuriedReason reason =
        prng_.Chance(1, 2) ? BuriedReason::kAttemptsExhausted : BuriedReason::kExpired;
    provenance.origin =
        JobOrigin{ValidName(), JobId(Number()), Time(), Time(), reason, Number32(), Number32()};
    JobOrigin& origin = *provenance.origin;
    if (prng_.Chance(1, 4)) origin.first_job = JobId(Number());
    if (prng_.Chance(1, 4)) origin.first_created = Time();
    if (prng_.Chance(1, 4)) origin.earlier_attempts = Number32();
    if (prng_.Chance(1, 4)) origin.first_started = Time();
  }
  if (prng_.Chance(1, 2)) provenance.envelope = {Bytes(2), Bytes(2), Bytes(2)};
  if (prng_.Chance(1, 8)) provenance.envelope.restore_key = Bytes(kDedupKeyBytesMax);
  if (prng_.Chance(1, 2)) {
    const BatchCounts counts = {Number(), Number(), Number(), Number()};
    provenance.ended_batch =
        EndedBatch{ValidName(), GroupName(), prng_.Chance(1, 2), counts, Time(), Time()};
  }
  if (prng_.Chance(1, 4)) provenance.predecessor = JobId(Number());
  if (prng_.Chance(1, 4)) provenance.step = StepName();
  return provenance;
}

AddressedJob RandomValues::Addressed() {
  const std::string_view queue = ValidName();
  // The machine accepts few random specs.
  const JobSpec spec = prng_.Chance(1, 4) ? Spec("") : JobSpec();
  const PayloadView payload = Payload(40);
  const JoinsBatch joins = prng_.Chance(1, 4) ? JoinsBatch::kYes : JoinsBatch::kNo;
  return *DecodeAddressedJob(kept_.emplace_back(EncodeAddressedJob(queue, spec, payload, joins)));
}

AddressedJob RandomValues::ChildOrCancel() {
  const auto role = static_cast<JobRole>(prng_.Between(1, 3));
  const std::string_view queue = ValidName();
  const JobId parent(Number() | 1);
  const std::string_view step = StepName();
  return *DecodeAddressedJob(
      kept_.emplace_back(EncodeChild(role, queue, parent, step, {}, Payload(40))));
}

std::string_view RandomValues::StepName() {
  return kept_.emplace_back(std::string(Bytes(prng_.Chance(1, 10) ? kStepNameBytesMax - 1 : 1)) +
                            's');
}

StepView RandomValues::AnyStep() {
  constexpr std::array kEndings = {Ending::kDone, Ending::kCancelled, Ending::kExpired,
                                   Ending::kFailed};
  StepView step = {.kind = static_cast<StepKind>(prng_.Between(1, 15)), .name = StepName()};
  if (HasStepResult(step.kind)) step.result = AnyResult();
  step.result.only_for_parent = false;
  if (step.kind == StepKind::kSleep || step.kind == StepKind::kTimer) step.delay = Duration();
  if (step.kind == StepKind::kCall) {
    step.queue = ValidName();
    step.digest = Bytes(kStepDigestBytesMax);
  } else if (step.kind == StepKind::kEnd) {
    step.child = JobId(Number());
    step.ending = kEndings.at(prng_.Below(kEndings.size()));
  } else if (step.kind == StepKind::kMessage) {
    step.message_id = Bytes(kMessageIdBytesMax);
  } else if (step.kind == StepKind::kRestart) {
    step.restarts = Number32();
    step.received_ids.resize(prng_.Below(3), Bytes(20));
  } else if (step.kind == StepKind::kOnAbort) {
    const AddressedJob cleanup = Addressed();
    step.queue = cleanup.queue;
    step.digest = Bytes(kStepDigestBytesMax);
    step.cleanup = cleanup.bytes;
  }
  if (HasStepFailure(step.kind)) step.failure = {Bytes(2), Bytes(2), Bytes(2), Bytes(2)};
  return step;
}

std::string_view RandomValues::EncodedStep() { return kept_.emplace_back(EncodeStep(AnyStep())); }

BatchRow RandomValues::Batch() {
  const bool is_strict = prng_.Chance(1, 3);
  return {.queue = std::string(Bytes(kQueueNameBytesMax)),
          .name = std::string(Bytes(kBatchNameBytesMax)),
          .state = static_cast<BatchState>(prng_.Below(4)),
          .cancel_requested = prng_.Chance(1, 2),
          .counts = {Number(), Number(), Number(), Number()},
          .arriving = Number(),
          .created = Time(),
          .ended = Time(),
          .keep = Duration(),
          .on_success = std::string(Bytes(100)),
          .on_end = std::string(Bytes(100)),
          .is_strict = is_strict,
          .failed_members = prng_.Chance(1, 3) ? Number() : 0,
          .stopping = prng_.Chance(1, 3) ? Number() : 0,
          .is_strict_by_default = is_strict && prng_.Chance(1, 2)};
}

BatchChange RandomValues::ChangeOfBatch() {
  BatchChange batch = {.name = Bytes(kBatchNameBytesMax + 1), .close = prng_.Chance(1, 2)};
  if (prng_.Chance(1, 2)) batch.on_success = Addressed().bytes;
  if (prng_.Chance(1, 2)) batch.on_end = Addressed().bytes;
  if (prng_.Chance(1, 4)) batch.keep = Duration();
  batch.strict = prng_.Chance(1, 3);
  return batch;
}

std::vector<AddressedJob> RandomValues::FollowUps() {
  std::vector<AddressedJob> jobs(prng_.Chance(1, 50) ? kFewFollowUpsMax : prng_.Below(4));
  for (AddressedJob& job : jobs) job = Addressed();
  return jobs;
}

Arrival RandomValues::AnyArrival() {
  if (prng_.Chance(1, 8)) {
    return {
        .entry = {JobId(Number()), Time()}, .parent = JobId(Number() | 1), .step = EncodedStep()};
  }
  Arrival arrival = {{JobId(Number()), Time()}, Addressed(), BatchId(Number()), prng_.Chance(1, 2)};
  arrival.failures.resize(prng_.Chance(1, 2) ? 0 : prng_.Below(kFailureSlots + 1));
  uint32_t number = 0;
  for (FailureRecord& record : arrival.failures) {
    record = {prng_.Chance(1, 20) ? Number32() | 1U : ++number,
              static_cast<FailureCause>(prng_.Below(4)), Time(), Number32(), NodeId(Number())};
    record.SetText({Bytes(20), Bytes(20), Bytes(20), Bytes(20)});
  }
  if (prng_.Chance(1, 4)) arrival.existence = Existence::kRequire;
  arrival.is_retry = prng_.Chance(1, 4);
  if (prng_.Chance(7, 8)) return arrival;
  arrival.job = ChildOrCancel();
  arrival.inherited.resize(prng_.Below(3), {Time(), std::string(EncodedStep())});
  arrival.depth = static_cast<uint32_t>(prng_.Below(kDepthMax + 2));
  arrival.awaits_descendants = arrival.depth % 2 == 1;
  return arrival;
}

CompleteCommand RandomValues::Complete() {
  CompleteCommand complete = {{JobId(Number()), LeaseToken(Number())},
                              static_cast<CompleteMode>(prng_.Below(5))};
  if (prng_.Chance(1, 4)) complete.delay = Duration();
  complete.failure = {Bytes(1), Bytes(1), Bytes(1), Bytes(1)};
  complete.follow_ups = FollowUps();
  if (prng_.Chance(1, 50)) complete.follow_ups.resize(kFewFollowUpsMax + 1, Addressed());
  if (prng_.Chance(1, 2)) complete.result = AnyResult();
  if (prng_.Chance(1, 2)) complete.worker = Bytes(20);
  if (prng_.Chance(2, 3)) return complete;
  complete.seen_steps = Number32();
  if (prng_.Chance(1, 3)) complete.unread = Number32();
  if (prng_.Chance(1, 4)) complete.successor = SuccessorJob{Addressed(), {EncodedStep()}};
  if (prng_.Chance(1, 3)) complete.progress = ProgressView{500, Bytes(9)};
  if (prng_.Chance(1, 2)) {
    complete.wait = SuspensionWait{Number32(), Number32(), Number32(), Time()};
    if (prng_.Chance(1, 2)) complete.wait->wake_in = Duration();
  }
  for (uint64_t i = prng_.Below(4); i > 0; --i) complete.steps.push_back(EncodedStep());
  for (uint64_t i = prng_.Below(3); i > 0; --i) complete.follow_ups.push_back(ChildOrCancel());
  return complete;
}

CommandBody RandomValues::OutboxCommand(size_t kind) {
  const size_t items = prng_.Chance(1, 100) ? kItemsPerCommandMax : prng_.Below(4);
  switch (kind) {
    case 29:
      return Complete();
    case 30: {
      MoveCommand move = {Bytes(kQueueNameBytesMax),
                          static_cast<JobState>(prng_.Below(kJobStates))};
      move.moves.resize(items);
      for (MoveCommand::Move& one : move.moves) {
        one = {JobId(Number()), Bytes(20)};
        if (prng_.Chance(1, 8)) one.statuses = Bytes(20);
        if (!one.statuses.empty()) one.revision = Number32();
      }
      move.renews = prng_.Chance(1, 2);
      if (prng_.Chance(1, 2)) move.existence = Existence::kRequire;
      move.as_letters = prng_.Chance(1, 4);
      return move;
    }
    case 31: {
      DeliverCommand deliver = {ShardId(Number32()), ShardId(Number32()), Number()};
      deliver.arrivals.resize(items);
      for (Arrival& arrival : deliver.arrivals) arrival = AnyArrival();
      return deliver;
    }
    case 32: {
      AcknowledgeCommand acknowledge = {ShardId(Number32()), Number(), Number()};
      acknowledge.receipts.resize(items);
      for (auto& receipt : acknowledge.receipts) receipt = {{JobId(Number()), Time()}, Code()};
      return acknowledge;
    }
    case 33: {
      PutOutboxCommand put = {.jobs_max = Number(), .bytes_max = Number()};
      if (prng_.Chance(1, 2)) put.pause = Duration();
      return put;
    }
    case 34:
      return CancelBatchCommand{Bytes(kQueueNameBytesMax), Bytes(kBatchNameBytesMax)};
    case 40: {
      CancelChildrenCommand cancel = {std::vector<JobId>(items)};
      for (JobId& parent : cancel.parents) parent = JobId(Number());
      for (uint64_t i = prng_.Below(4); i > 0; --i) cancel.follow_ups.push_back(ChildOrCancel());
      if (prng_.Chance(1, 4)) cancel.follow_ups.push_back(Addressed());
      if (prng_.Chance(1, 4)) cancel.waits = {{JobId(Number()), Number32(), Number32()}};
      return cancel;
    }
    case 41:
      return SendCommand{JobId(Number()), Bytes(20), Bytes(20), EncodedStep(),
                         std::vector<AddressedJob>(items % 2, Addressed())};
    default:
      CHECK_EQ(kind, 35U);
      return FinishBatchCommand{BatchId(Number()), FollowUps()};
  }
}

}  // namespace holdfast
