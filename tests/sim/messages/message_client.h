// The loops and calls that the workloads of this folder share. The calls are those of the SQS port.
//
// Thread-safety: thread-compatible. Ownership: the patient client outlives it.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_MESSAGE_CLIENT_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_MESSAGE_CLIENT_H_

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class MessageClient {
 public:
  using Done = std::function<void()>;
  using Step = std::function<void(const Done&)>;
  using Handler = std::function<void(const LeaseRefs&)>;
  // Gives an encoded command straight to the queue's leader, if it has one. It may be lost.
  using Propose = std::function<void(std::string_view queue, std::string command)>;

  MessageClient(PatientClient* client, Propose propose)
      : client_(client), propose_(std::move(propose)) {}

  // Runs `step` again and again until Stop, with random pauses.
  void Repeat(SimTime pause_max, const Step& step);
  // The same, but until the run ends.
  void RepeatToEnd(SimTime pause_max, Step step);
  void Stop() { is_stopping_ = true; }
  bool is_stopping() const { return is_stopping_; }
  // True after Stop, once each step of Repeat has ended.
  bool has_stopped() const { return is_stopping_ && loops_ == 0; }

  // The command must succeed.
  void Require(const CommandBody& body, Done done);
  // Makes the changes to one queue, in order. A leader applies most changes to the waiting jobs at
  // once. So this often proposes them together with short steps, an enqueue of `job` and reserves.
  void Configure(const std::vector<ConfigureQueueCommand>& changes, const JobSpec& job, Done done);
  // The judges see its outcome.
  void Submit(const CommandBody& body) {
    client_->Execute(body, [](const Outcome&) {});
  }
  // Gives each job a unique body.
  void Send(const std::string& queue, const std::vector<JobSpec>& jobs, QueueRevision revision,
            PatientClient::OnOutcome done);
  // One long poll. It calls `handle` if it got jobs, but returns some of those undelivered instead.
  // Leases are short until Stop.
  void Receive(const std::string& queue, Handler handle, Done done);
  // As a visibility timeout of 0.
  void Fail(const LeaseRefs& leases);
  // Runs `next` when the short leases that are valid now have probably ended.
  void AfterTimeout(Done next);
  LogDuration PickMillis(std::initializer_list<int64_t> choices);

  PatientClient& patient() { return *client_; }
  Prng& random() { return client_->random(); }

 private:
  void Continue(SimTime pause_max, const Step& step);
  // Each command has its request id, and must succeed.
  void RequireInOrder(std::vector<Command> commands, Done done);
  EnqueueEncoder Encode(std::string_view queue, const std::vector<JobSpec>& jobs,
                        QueueRevision revision);

  PatientClient* const client_;
  const Propose propose_;
  uint32_t loops_ = 0;
  uint64_t bodies_ = 0;
  bool is_stopping_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_MESSAGE_CLIENT_H_
