// Producers and operators of push queues. Each seed has its own queues: multicast or unicast, with
// URLs and queues as subscribers, strict groups, rates, limits, dead letters and error queues. The
// operators change settings, take receivers down, kick, cancel, purge, delete and send letters
// back.
//
// They check nothing. They look at the history only to choose commands that have an effect.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/push_codec.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/push_history.h"
#include "tests/sim/push/push_receivers.h"

namespace holdfast::sim {

class PushWorkload {
 public:
  // A queue in which one of two subscribers is out of order for good.
  struct Trial {
    std::string queue;
    std::string healthy;  // the other subscriber
    uint64_t jobs = 0;
    std::string held = {};  // the first subscriber, if it has asked for a pause of an hour
  };

  // Sets up the queues.
  PushWorkload(const PushHistory* history, PushReceivers* receivers, PatientClient* client);

  // One random operation.
  void Operate();
  // Every command is answered, and every queue has subscribers.
  bool idle() const { return busy_ == 0; }

  // --- After the faults.

  // Gives room to the outbox and to the queues that subscribe.
  void LiftLimits();
  Trial BeginTrial();
  // The subscriber that is held recovers, and an operator resumes its queue.
  void Resume(const Trial& trial);
  // Fills a queue whose subscribers are at the receivers' steady server.
  Trial BeginPaceTrial();
  // Deletes the queue of BeginTrial, whose retries would only slow the simulation.
  void EndTrial();

 private:
  struct Source {
    std::string name = {};
    QueueOptions options = {};
    PushSettings settings = {};
    bool is_changing = false;  // two changes in flight could pass each other
  };

  QueueOptions DrawOptions();
  PushSettings DrawSettings();
  PushSubscriber NewSubscriber();
  void Configure(Source* source, std::function<void()> next = nullptr);
  void ChangeSettings(Source* source);
  void Interrupt(Source* source);
  void Add(const std::string& queue, uint64_t jobs);
  void TakeReceiverDown(const Source& source);
  void Disrupt(const Source& source);
  void SendLettersBack();
  LogDuration Millis(uint64_t least, uint64_t most);
  // The text lives as long as the run.
  std::string_view Keep(std::string text);
  void Send(const CommandBody& body, std::function<void()> next = nullptr);

  const PushHistory* const history_;
  PushReceivers* const receivers_;
  PatientClient* const client_;
  Prng& random_;
  const uint64_t changes_per_100_;
  const uint64_t disruptions_per_100_;
  const bool has_small_outbox_;
  std::deque<Source> sources_;
  std::vector<std::string_view> narrow_;  // the subscribing queues that have a limit
  std::deque<std::string> texts_;
  size_t busy_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_WORKLOAD_H_
