// Reads payloads that are only in the state store into the answers that need them.
//
// Thread-safety: loop-bound with its shard; `done` may also be called on the reader's thread.
// Ownership: executor and applier outlive it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PAYLOAD_READER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PAYLOAD_READER_H_

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {

// Stored payloads, and the places that each is to be put in.
struct WantedPayloads {
  std::vector<PayloadQuery> queries;
  std::vector<PayloadRef*> places;

  // `may_be_gone`: the job may have ended; then the place stays empty.
  void Add(const Job& job, PayloadRef* place, bool may_be_gone = false) {
    queries.push_back({job.id, job.payload_size_bytes, job.payload_digest, may_be_gone});
    places.push_back(place);
  }
};

class PayloadReader {
 public:
  using OnFatal = std::function<void(const absl::Status&)>;

  // Where blocking reads run. Small reads do not wait for large ones.
  struct Readers {
    Executor* small = nullptr;
    Executor* large = nullptr;
  };
  // Payloads of this size together are a large read.
  static constexpr uint64_t kLargeBytes = 512 << 10;

  // `on_fatal`: a payload is damaged or cannot be read.
  PayloadReader(ShardId shard, Readers readers, const Applier* applier, OnFatal on_fatal)
      : shard_(shard), readers_(readers), applier_(applier), on_fatal_(std::move(on_fatal)) {}

  // Fills the places and calls `done`: at once if the payloads are few, small and in memory, else
  // on a reader's thread. REQUIRES: the places stay valid until then.
  void Read(WantedPayloads wanted, absl::AnyInvocable<void(const absl::Status&) &&> done);

 private:
  absl::Status Fill(absl::StatusOr<std::vector<PayloadRef>> payloads,
                    const WantedPayloads& wanted) const;

  const ShardId shard_;
  const Readers readers_;
  const Applier* const applier_;  // has the store's current snapshot
  const OnFatal on_fatal_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PAYLOAD_READER_H_
