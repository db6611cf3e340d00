// Random commands, records and outcomes for tests, and the equality that their plain structs do
// not have. Every field of every struct takes part in both, so that a codec that forgets one
// fails. Testonly.

#ifndef HOLDFAST_SERVER_ENGINE_TESTING_RANDOM_VALUES_H_
#define HOLDFAST_SERVER_ENGINE_TESTING_RANDOM_VALUES_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {

class RandomValues {
 public:
  explicit RandomValues(uint64_t seed) : prng_(seed) {}

  Prng& prng() { return prng_; }
  // Numbers of all magnitudes, 0 and the largest often.
  uint64_t Number();
  uint32_t Number32() { return static_cast<uint32_t>(Number()); }
  // Arbitrary bytes; lives as long as this object.
  std::string_view Bytes(size_t size_max);
  LogTime Time();
  LogDuration Duration();
  Holder AnyHolder();
  PayloadView Payload(size_t body_bytes_max);
  Provenance AnyProvenance();
  // Decoded, with a valid queue name: most often "a", "b" or "c".
  AddressedJob Addressed();
  Job AnyJob(JobId id);
  JobNote Note();
  StepView AnyStep();
  RetryPolicy Retry();
  QueueOptions Options();
  QueueRecord Queue();
  GroupRecord Group();
  GroupOverrides Overrides();
  SetRef Set();
  Outcome AnyOutcome();
  // A key and a row that belongs to it; `kind` is the index in SmallRowKey.
  static constexpr int kSmallRowKinds = 13;
  SmallRowKey Key(int kind);
  SmallRow Row(int kind);

  struct EncodableCommand {
    Command command;
    std::vector<std::string_view> payloads;  // of an enqueue
  };
  // `kind` is the index in CommandBody; views live as long as this object.
  EncodableCommand AnyCommand(size_t kind);

 private:
  std::string_view GroupName();
  RateLimit ValidRate();
  GroupTotals Totals();
  RequestIdentity Request();
  LeaseRefs Leases();
  absl::InlinedVector<JobId, 1> Jobs();
  OutcomeCode Code();
  JobSpec Spec(std::string_view payload);
  EncodableCommand Enqueue();
  ReleaseCommand Release(std::optional<uint32_t> priority, const FailureText& failure);
  ResultView AnyResult();
  DeleteCommand Delete();
  DeleteJobCommand DeleteJob();
  TouchCommand Touch();
  // Often 0, and often valid.
  uint32_t KeepSeconds();
  Rejections RejectionsFor(const CommandBody& body);
  void SetSwitch(CommandBody* any);
  CommandBody Body(size_t kind);
  CommandBody RowCommand(size_t kind);  // for the catalog, a schedule, the outbox or a push
  std::string_view ValidName();
  BatchRow Batch();
  BatchChange ChangeOfBatch();
  std::vector<AddressedJob> FollowUps();
  Arrival AnyArrival();
  AddressedJob ChildOrCancel();
  std::string_view StepName();
  std::string_view EncodedStep();
  CompleteCommand Complete();
  CommandBody OutboxCommand(size_t kind);
  ConfigureQueueCommand ConfigureQueue();
  SettlePushCommand SettlePush();

  Prng prng_;
  std::deque<std::string> kept_;
};

bool Same(const Job& a, const Job& b);
bool Same(const QueueRecord& a, const QueueRecord& b);
bool Same(const Outcome& a, const Outcome& b);
bool Same(const SmallRow& a, const SmallRow& b);
bool Same(const SmallRowKey& a, const SmallRowKey& b);
bool Same(const DedupRecord& a, const DedupRecord& b);
bool Same(const Command& a, const Command& b);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_TESTING_RANDOM_VALUES_H_
