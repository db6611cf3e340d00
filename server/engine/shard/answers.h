// Answers to commands that a shard has applied: completes them with their payloads and hands them
// over.
//
// Most payloads are in memory, and their answers go out at once. The others wait until the whole
// entry is answered and are then read together, because jobs that are handed out together are
// stored together. Large answers are read in turn, so that they need not all fit into memory.
//
// Thread-safety: loop-bound with its shard; `done` may also be called on a reader's thread.
// Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_ANSWERS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_ANSWERS_H_

#include <vector>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "server/engine/shard/payload_reader.h"

namespace holdfast {

// `as_of`: the last entry that the shard had applied.
ExecuteResult NothingReady(LogIndex as_of = LogIndex());

class Answers {
 public:
  Answers(const Executor* executor, const Machine* machine, PayloadReader* payloads)
      : executor_(executor), machine_(machine), payloads_(payloads) {}

  // Calls `done` at once if `result` has all its payloads, else after DeliverCold. An empty payload
  // stands for one that is in the store.
  void Deliver(ExecuteResult&& result, ExecuteDone done);
  // Reads the missing payloads of all answers since the last call.
  void DeliverCold();

 private:
  struct ColdAnswer {
    ExecuteResult result;
    ExecuteDone done;
  };

  void ReadAndDeliver(std::vector<ColdAnswer> answers);

  const Executor* const executor_;
  const Machine* const machine_;
  PayloadReader* const payloads_;
  std::vector<ColdAnswer> cold_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_ANSWERS_H_
