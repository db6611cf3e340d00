// A command on its way into a shard's log.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PACING_SUBMISSION_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PACING_SUBMISSION_H_

#include <cstdint>
#include <string>

#include "server/engine/engine.h"
#include "server/engine/shard/pacing/admission.h"

namespace holdfast {

// One encoded command and who waits for its outcome.
struct Submission {
  std::string command;  // server/engine/codec/command_codec
  std::string queue;    // of an enqueue or a transfer, for the reserves that wait there
  uint32_t jobs = 0;    // that the command adds
  ExecuteDone done;     // may be empty: nobody waits
  Admission::Permit permit;
  // Another node's: if it is certainly not executed it is answered so, and not given back.
  bool from_peer = false;
  int64_t since_micros = 0;  // when a large command reached the shard; monotonic
  // Its place among the commands of its source, which it keeps when it is given back. 0: none.
  uint64_t ticket = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PACING_SUBMISSION_H_
