#include "server/services/outbox/arrivals.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/model/command.h"
#include "queue/model/job_views.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/inherited_ttl.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/push_receipts.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

absl::StatusOr<Provenance> ProvenanceIn(const PayloadView& payload) {
  if (payload.provenance.empty()) return Provenance();
  return DecodeProvenance(payload.provenance);
}

std::string AddressWith(const Provenance& provenance, std::string_view queue, const JobSpec& spec,
                        PayloadView payload, bool inherits_ttl = false) {
  std::string encoded = EncodeProvenance(provenance);
  if (inherits_ttl) MarkInheritedTtl(&encoded);
  payload.provenance = encoded;
  return EncodeAddressedJob(queue, spec, payload);
}

absl::StatusOr<std::string> EncodeArrivingFollowUp(const Job& entry, std::string_view bytes,
                                                   LogTime now) {
  const JobId predecessor = AsOutboxEntry(entry).predecessor();
  // A restore by version 0.2.0 has advanced the token of each outbox entry, from 0 to a multiple of
  // 2^32.
  const bool has_predecessor = predecessor.value() % (uint64_t{1} << 32) != 0;
  const bool runs_ttl = entry.expires != LogTime::Never();
  if (!has_predecessor && !runs_ttl) return std::string(bytes);
  ASSIGN_OR_RETURN(AddressedJob job, DecodeAddressedJob(bytes));
  ASSIGN_OR_RETURN(const PayloadView payload, DecodePayload(job.payload));
  ASSIGN_OR_RETURN(Provenance provenance, ProvenanceIn(payload));
  if (has_predecessor) provenance.predecessor = predecessor;
  if (runs_ttl) job.spec.ttl = AsOutboxEntry(entry).TtlLeft(now);
  return AddressWith(provenance, job.queue, job.spec, payload);
}

JobOrigin OriginOfLetter(const Job& entry, std::string_view source,
                         const std::optional<JobOrigin>& earlier) {
  const JobLineage lineage = LineageOf(entry, earlier);
  JobOrigin origin = {.queue = source,
                      .job = entry.id,
                      .created = entry.created,
                      .left = AsOutboxEntry(entry).departure(),
                      .reason = entry.buried_reason,
                      .attempts = entry.attempts,
                      .failures = entry.failures + entry.losses,
                      .first_started = lineage.first_started};
  if (!earlier.has_value() || MutantIs(Mutant::kChainForgetsFirstJob)) return origin;
  origin.first_job = lineage.job;
  origin.first_created = lineage.created;
  origin.earlier_attempts = lineage.attempts - entry.attempts;
  return origin;
}

}  // namespace

MoveCommand::Move MoveOfJob(const JobView& view, std::string_view target) {
  if (!view.note.has_value()) return {.job = view.job.id, .target = target};
  // If the note is a worker's progress, the revision proves that no statuses have replaced it.
  return {.job = view.job.id,
          .target = target,
          .statuses = view.note->statuses,
          .revision = view.job.releases};
}

absl::StatusOr<std::string> EncodeArrivingJob(const Job& entry, const LaneEnds& lane,
                                              std::string_view payload, LogTime now,
                                              const std::optional<EarlierPushes>& pushes,
                                              QueueTtl queue_ttl) {
  if (entry.travel == Travel::kFollowUp) return EncodeArrivingFollowUp(entry, payload, now);
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(payload));
  ASSIGN_OR_RETURN(Provenance provenance, ProvenanceIn(view));
  if (pushes.has_value()) {
    // Unreadable statuses cause repeats, but must not stop the lane.
    AddPushReceipt(lane.source, {.cluster = pushes->cluster, .job = entry.id},
                   DecodePushStatuses(pushes->statuses).value_or(PushStatuses()), &provenance);
  }
  JobSpec spec;
  spec.priority = entry.priority;
  spec.lease = entry.lease;
  spec.group = view.group;
  const bool has_turned_back = entry.needs_target && lane.target == lane.source;
  if (entry.travel == Travel::kLetter) {
    // The workers of its own queue must not get a job whose ttl has ended.
    spec.buried = has_turned_back && entry.buried_reason == BuriedReason::kExpired;
    provenance.origin = OriginOfLetter(entry, lane.source, provenance.origin);
  } else {
    const AsOutboxEntry moved(entry);
    spec.delay = moved.DelayLeft(now);
    // A letter that returns starts again as a job of its origin, with that queue's ttl.
    const bool is_home = !has_turned_back && provenance.origin.has_value() &&
                         provenance.origin->queue == lane.target;
    if (!is_home && !moved.is_renewed()) spec.ttl = moved.TtlLeft(now);
    if (is_home || (!has_turned_back && moved.is_renewed())) provenance.origin.reset();
  }
  const bool brings_ttl = spec.ttl != LogDuration() && spec.ttl != LogDuration::Max();
  const bool inherits_ttl = brings_ttl && queue_ttl == QueueTtl::kStaysInherited &&
                            (!entry.has_own_ttl || HasInheritedTtlMark(payload));
  return AddressWith(provenance, lane.target, spec, view, inherits_ttl);
}

absl::StatusOr<std::string> EncodeEndOfChild(const JobView& child,
                                             std::optional<std::string_view> kept) {
  ASSIGN_OR_RETURN(const PayloadView payload, DecodePayload(child.payload.bytes));
  ASSIGN_OR_RETURN(const Provenance provenance, ProvenanceIn(payload));
  if (provenance.step.empty()) {
    return absl::DataLossError("the payload of child " + std::to_string(child.job.id.value()) +
                               " names no step");
  }
  StepView end = {.kind = StepKind::kEnd,
                  .name = provenance.step,
                  .child = child.job.id,
                  .ending = child.job.ending,
                  .kept = kept};
  if (end.ending == Ending::kPurged) end.ending = Ending::kCancelled;
  if (end.ending == Ending::kLetter) end.ending = Ending::kFailed;  // a push that was discarded
  if (end.ending == Ending::kDone && child.note.has_value()) end.result = child.note->as_result();
  if (end.ending != Ending::kDone && !child.failures.empty()) {
    const FailureRecord& newest = child.failures.back();
    end.failure = newest.text();
    if (newest.cause == FailureCause::kLeaseExpired) end.failure.message = "its lease expired";
    if (newest.cause == FailureCause::kWorkerLost) end.failure.message = "its worker was lost";
  }
  return EncodeStep(end);
}

absl::StatusOr<std::vector<std::string>> EncodeFollowUpsOf(const BatchRow& batch) {
  Provenance provenance = {.ended_batch = EndedBatch{.queue = batch.queue,
                                                     .name = batch.name,
                                                     .cancel_requested = batch.cancel_requested,
                                                     .counts = batch.counts,
                                                     .created = batch.created,
                                                     .ended = batch.ended}};
  std::vector<std::string> jobs;
  for (const std::string* const bytes : {&batch.on_success, &batch.on_end}) {
    if (bytes->empty()) continue;
    ASSIGN_OR_RETURN(const AddressedJob job, DecodeAddressedJob(*bytes));
    ASSIGN_OR_RETURN(const PayloadView payload, DecodePayload(job.payload));
    ASSIGN_OR_RETURN(const Provenance own, ProvenanceIn(payload));
    provenance.envelope = own.envelope;
    jobs.push_back(AddressWith(provenance, job.queue, job.spec, payload));
  }
  return jobs;
}

}  // namespace holdfast
