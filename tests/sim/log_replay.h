// Applies one shard's committed entries to a machine of its own, to show what each command did.
// Replicas apply whole entries, and tell nobody the outcomes of commands that no client waits for.
//
// All its jobs stay in memory. If its state hash equals the replicas', it shows what they did.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_LOG_REPLAY_H_
#define HOLDFAST_TESTS_SIM_LOG_REPLAY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "replication/raft/types.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/entry_codec.h"

namespace holdfast::sim {

// One committed command and its effect on jobs.
struct AppliedCommand {
  struct JobChange {
    JobId id;
    std::optional<Job> after;  // nullopt: its row is gone
    std::string queue;         // or lane
  };
  struct NewFailure {
    JobId job;
    FailureRecord record;
  };
  struct NoteChange {
    JobId job;
    std::optional<JobNote> after;  // nullopt: gone
  };
  struct NewStep {
    JobId job;
    std::string step;  // encoded
  };

  ShardId shard;
  LogIndex index;
  LogTime now;
  DecodedCommand decoded = {};
  Outcome outcome = {};
  std::vector<JobChange> jobs = {};
  std::vector<NewFailure> failures = {};
  std::vector<NoteChange> notes = {};
  std::vector<NewStep> steps = {};
};

// One line for a trace.
std::string Describe(const AppliedCommand& command);

class LogReplay {
 public:
  LogReplay(ShardId shard, uint32_t shards)
      : shard_(shard), machine_({.shard = shard, .shards = shards}) {}

  // Calls `visit` after each command. False if it has had this entry before.
  bool Apply(const raft::Entry& entry, absl::FunctionRef<void(const AppliedCommand&)> visit);
  const Machine& machine() const { return machine_; }
  uint64_t StateHash() const { return machine_.StateHash(); }

 private:
  const ShardId shard_;
  Machine machine_;
  PartJoiner joiner_;
  raft::EntryId applied_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_LOG_REPLAY_H_
