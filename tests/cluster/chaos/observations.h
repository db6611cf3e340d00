// What the clients of feature_load.h saw. The checkers in feature_checkers.h read it.
//
// Times are microseconds since the Unix epoch by the test's clock, which no fault changes.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_OBSERVATIONS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_OBSERVATIONS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace holdfast::testing {

// An acknowledged message of an EnqueueStream. Each stream names one queue and repeats nothing.
struct StreamedJob {
  uint64_t stream = 0;
  uint64_t sequence = 0;
  uint64_t job_id = 0;
};

// A job that a worker received on a Work stream.
struct ReceivedJob {
  uint64_t stream = 0;
  uint64_t job_id = 0;
  uint64_t lease_token = 0;
  uint32_t charges = 0;     // the job's failures and losses before this hand-out
  int64_t sent_micros = 0;  // the job was enqueued after this time; 0: unknown
};

// A Work stream that used a token. Its leases never expire during a run.
struct TokenStream {
  std::string token_name = {};
  bool ended_unauthenticated = false;  // the worker received NOT_AUTHENTICATED as its status
};

struct TickJob {
  std::string schedule = {};
  std::string tick = {};
  uint64_t job_id = 0;
};

// A hand-out of the rate-limited queue that its worker kept. It happened between the two times.
struct KeptHandOut {
  int64_t asked_micros = 0;
  int64_t received_micros = 0;
};

// An answer showed that a job with this key of scope `done` had been enqueued. All are in one
// queue.
struct KeySighting {
  std::string key = {};
  uint64_t job_id = 0;
  int64_t micros = 0;
};

// A job with a `waiting` key that is ready again after its only hand-out was given back.
struct GivenBackJob {
  uint64_t job_id = 0;
  uint32_t attempts = 0;
  uint32_t charges = 0;
  bool has_key = true;
};

// Three pending jobs of one group, alone in their queue. The last is abandoned. After its timeout,
// the first is cancelled, and the second, which has the same key, is released. All are job ids.
struct TransactionRound {
  uint64_t committed = 0;
  uint64_t abandoned = 0;
  std::vector<uint64_t> ready_while_open = {};
  std::vector<uint64_t> ready_at_end = {};
  std::vector<uint64_t> delayed_at_end = {};
};

// A job that is reserved or buried after all workers have settled their jobs and left.
struct LeftoverJob {
  std::string queue = {};
  uint64_t job_id = 0;
  bool is_buried = false;
  uint32_t charges = 0;
  std::string hand_out = {};  // of a reserved job, for people: by which node, and when
};

struct Observations {
  std::vector<StreamedJob> streamed;
  std::vector<ReceivedJob> received;
  std::map<uint64_t, TokenStream> token_streams;  // by stream
  std::map<std::string, int64_t> revoked_micros;  // by token name: when it was acknowledged
  std::vector<TickJob> ticks;
  std::vector<KeptHandOut> kept;
  std::vector<KeySighting> key_sightings;
  std::map<uint64_t, int64_t> delete_sent_micros;  // by id of a job with a key: the first try
  std::vector<GivenBackJob> given_back;
  std::vector<TransactionRound> transactions;
  // The last two are filled only in runs with one attempt per job.
  std::vector<LeftoverJob> leftovers;
  std::map<std::string, uint64_t> expired_leases;  // by queue
};

// Collects the observations of many threads.
// Thread-safety: thread-safe.
class ObservationLog {
 public:
  // Calls `write` with an Observations& while no other thread does.
  template <class Write>
  void Record(const Write& write) ABSL_LOCKS_EXCLUDED(mutex_) {
    const absl::MutexLock lock(&mutex_);
    write(observations_);
  }
  uint64_t NewStreamNumber() ABSL_LOCKS_EXCLUDED(mutex_) {
    const absl::MutexLock lock(&mutex_);
    return ++streams_;
  }
  Observations Copy() const ABSL_LOCKS_EXCLUDED(mutex_) {
    const absl::MutexLock lock(&mutex_);
    return observations_;
  }

 private:
  mutable absl::Mutex mutex_;
  Observations observations_ ABSL_GUARDED_BY(mutex_);
  uint64_t streams_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_OBSERVATIONS_H_
