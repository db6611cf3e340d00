#include "server/services/outbox/arrivals.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/status_macros.h"
#include "queue/command.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

absl::StatusOr<Provenance> ProvenanceIn(const PayloadView& payload) {
  if (payload.provenance.empty()) return Provenance();
  return DecodeProvenance(payload.provenance);
}

std::string AddressWith(const Provenance& provenance, std::string_view queue, const JobSpec& spec,
                        PayloadView payload) {
  const std::string encoded = EncodeProvenance(provenance);
  payload.provenance = encoded;
  return EncodeAddressedJob(queue, spec, payload);
}

// Its delay and its ttl keep running while it travels.
void KeepTimesOfMovedJob(const Job& parcel, LogTime now, JobSpec* spec) {
  const LogTime ready = parcel.due + parcel.delay;
  if (parcel.delay > LogDuration() && ready > now)
    spec->delay = std::min(ready - now, parcel.delay);
  if (parcel.expires == LogTime::Never()) {
    spec->ttl = LogDuration::Max();
  } else {
    spec->ttl = parcel.expires > now ? parcel.expires - now : LogDuration::Micros(1);
  }
}

}  // namespace

absl::StatusOr<std::string> EncodeArrivingJob(const Job& parcel, const LaneEnds& lane,
                                              std::string_view payload, LogTime now) {
  if (parcel.travel == Travel::kFollowUp) return std::string(payload);
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(payload));
  ASSIGN_OR_RETURN(Provenance provenance, ProvenanceIn(view));
  JobSpec spec;
  spec.priority = parcel.priority;
  spec.lease = parcel.lease;
  spec.group = view.group;
  if (parcel.travel == Travel::kLetter) {
    provenance.origin = {.queue = lane.source,
                         .job = parcel.id,
                         .created = parcel.created,
                         .left = parcel.due,
                         .reason = parcel.buried_reason,
                         .attempts = parcel.attempts,
                         .failures = parcel.failures + parcel.losses};
  } else {
    KeepTimesOfMovedJob(parcel, now, &spec);
    if (provenance.origin.has_value() && provenance.origin->queue == lane.target) {
      provenance.origin.reset();
    }
  }
  return AddressWith(provenance, lane.target, spec, view);
}

absl::StatusOr<std::vector<std::string>> EncodeFollowUpsOf(const BatchRow& batch) {
  const Provenance provenance = {.ended_batch =
                                     EndedBatch{.queue = batch.queue,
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
    jobs.push_back(AddressWith(provenance, job.queue, job.spec, payload));
  }
  return jobs;
}

}  // namespace holdfast
