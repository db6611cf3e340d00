#include "server/engine/codec/naming_key_levels.h"

#include <forward_list>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/statusor.h"
#include "base/coding.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/job_spec_codec.h"

namespace holdfast {
namespace {

bool EncodesNamingKey(std::string_view follow_up) {
  if (follow_up.empty()) return false;
  const absl::StatusOr<AddressedJob> job = DecodeAddressedJob(follow_up);
  return job.ok() && HasNamingKey(*job);
}

// What it has changed points into it.
class NamingKeyDropper {
 public:
  void Drop(EnqueueCommand* body) {
    for (JobSpec& spec : body->jobs) DropFromSpec(&spec);
    if (!body->batch.has_value()) return;
    BatchChange& batch = *body->batch;
    for (std::string_view* const bytes : {&batch.on_success, &batch.on_end}) {
      if (EncodesNamingKey(*bytes)) *bytes = Without(DecodeAddressedJob(*bytes).value()).bytes;
    }
  }
  void Drop(DeliverCommand* body) {
    for (Arrival& arrival : body->arrivals) arrival.job = Without(arrival.job);
  }
  static void Drop(TickCommand* body) {
    if (body->job.has_value()) DropFromSpec(&*body->job);
  }
  static void Drop(PutScheduleCommand* body) {
    if (body->spec.starts_with(kNamingSchedulePrefix))
      body->spec.remove_prefix(kNamingSchedulePrefix.size());
  }
  template <class Body>
  void Drop([[maybe_unused]] Body* body) {
    if constexpr (requires { body->follow_ups; }) {
      for (AddressedJob& job : body->follow_ups) job = Without(job);
    }
  }

 private:
  static void DropFromSpec(JobSpec* spec) {
    if (spec->dedup_scope == DedupScope::kNaming) spec->dedup_scope = DedupScope::kWindow;
  }

  // The payload keeps its digest, so that damage to it still shows.
  AddressedJob Without(AddressedJob job) {
    if (!HasNamingKey(job)) return job;
    DropFromSpec(&job.spec);
    std::string& bytes = kept_.emplace_front(job.bytes.substr(0, 1));
    PutBytes(&bytes, job.queue);
    PutJobSpec(&bytes, job.spec, job.payload.size());
    PutFixed64(&bytes, job.spec.payload_digest);
    bytes.append(job.payload);
    return DecodeAddressedJob(bytes).value();
  }

  std::forward_list<std::string> kept_;
};

}  // namespace

bool BatchHasNamingKey(const BatchChange& batch) {
  return EncodesNamingKey(batch.on_success) || EncodesNamingKey(batch.on_end);
}

void DropNamingKeys(std::string* command) {
  if (LevelWithoutSlot(*command) < kLevelOfNamingKeys) return;
  DecodedCommand decoded;
  if (!DecodeCommand(*command, &decoded).ok()) return;
  NamingKeyDropper dropper;
  std::visit([&](auto& body) { dropper.Drop(&body); }, decoded.command.body);
  *command = EncodeCommand(decoded.command, decoded.payloads);
}

}  // namespace holdfast
