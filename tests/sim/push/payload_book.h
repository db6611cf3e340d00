// The payloads that committed commands have carried. A job's row has only their digest.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PAYLOAD_BOOK_H_
#define HOLDFAST_TESTS_SIM_PUSH_PAYLOAD_BOOK_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>

#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/log_replay.h"

namespace holdfast::sim {

class PayloadBook {
 public:
  void Note(const AppliedCommand& command) {
    const CommandBody& body = command.decoded.command.body;
    if (const auto* const enqueue = std::get_if<EnqueueCommand>(&body)) {
      for (size_t i = 0; i < enqueue->jobs.size(); ++i) {
        payloads_[enqueue->jobs[i].payload_digest] = command.decoded.payloads[i];
      }
    } else if (const auto* const deliver = std::get_if<DeliverCommand>(&body)) {
      for (const Arrival& arrival : deliver->arrivals) {
        payloads_[arrival.job.spec.payload_digest] = arrival.job.payload;
      }
    } else if (const auto* const step = std::get_if<SettlePushCommand>(&body)) {
      for (const AddressedJob& copy : step->follow_ups) {
        payloads_[copy.spec.payload_digest] = copy.payload;
      }
    }
  }

  // REQUIRES: the command that created the job was noted.
  PayloadView Of(const Job& job) const {
    return DecodePayload(payloads_.at(job.payload_digest)).value();
  }

 private:
  std::map<uint64_t, std::string> payloads_;  // by digest
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PAYLOAD_BOOK_H_
