// The attributes and the envelope of a job, between messages and payloads.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_ATTRIBUTES_H_
#define HOLDFAST_SERVER_API_MESSAGE_ATTRIBUTES_H_

#include <cstddef>
#include <string>

#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/job_spec.h"
#include "server/api/failure.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {

// Adds the plain and the typed attributes to the payload, which then points into `job`.
Violation ReadJobAttributes(const v1::JobSpec& job, size_t body_bytes_max, PayloadView* payload);
// Sets the payload's provenance, which then points into `buffer`.
Violation ReadJobEnvelope(const v1::JobEnvelope& envelope, std::string* buffer,
                          PayloadView* payload);
// Sets the restore key, and adds to the provenance of ReadJobEnvelope, which may be empty. `spec`
// and `payload` then point into `restored` and `buffer`.
Violation ReadRestoredJob(const v1::RestoredJob& restored, std::string* buffer, JobSpec* spec,
                          PayloadView* payload);

// Divides them between the two fields, as Job.typed_attributes describes.
void FillJobAttributes(const PayloadView& payload, v1::Job* out);
void FillJobAttributes(const PayloadView& payload, v1::JobSpec* out);
void FillJobEnvelope(const Envelope& envelope, v1::JobEnvelope* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_ATTRIBUTES_H_
