#include "server/engine/codec/schedule_command_codec.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "queue/model/command.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/job_spec_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {

using field_codec::PutEach;
using field_codec::ReadEach;
using field_codec::ReadFlags;

void PutBody(std::string* out, const PutScheduleCommand& body) {
  for (const std::string_view bytes : {body.queue, body.name, body.spec}) PutBytes(out, bytes);
  PutEach(out, body.next, body.shift, body.expected_version, body.expected_next);
}
bool ReadBody(ByteReader* in, PutScheduleCommand* body) {
  return in->Bytes(&body->queue) && in->Bytes(&body->name) && in->Bytes(&body->spec) &&
         ReadEach(in, &body->next, &body->shift, &body->expected_version, &body->expected_next);
}

void PutBody(std::string* out, const DeleteScheduleCommand& body) {
  PutBytes(out, body.queue);
  PutBytes(out, body.name);
}
bool ReadBody(ByteReader* in, DeleteScheduleCommand* body) {
  return in->Bytes(&body->queue) && in->Bytes(&body->name);
}

void PutBody(std::string* out, const TickCommand& body) {
  PutBytes(out, body.queue);
  PutBytes(out, body.name);
  PutEach(out, body.version, body.expected, body.next, body.shift, body.missed, body.tick);
  PutFixed8(out, body.job.has_value() ? 1 : 0);
  if (!body.job.has_value()) return;
  PutJobSpec(out, *body.job, body.payload.size());
  PutFixed64(out, PayloadDigest(body.payload));
  out->append(body.payload);
}
bool ReadBody(ByteReader* in, TickCommand* body) {
  uint8_t has_job = 0;
  return in->Bytes(&body->queue) && in->Bytes(&body->name) &&
         ReadEach(in, &body->version, &body->expected, &body->next, &body->shift, &body->missed,
                  &body->tick) &&
         ReadFlags(in, 1, &has_job) &&
         (has_job == 0 || ReadJobSpec(in, &body->job.emplace(), &body->payload));
}

}  // namespace holdfast
