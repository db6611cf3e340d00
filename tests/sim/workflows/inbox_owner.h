// Acts as the sender, the worker and the operator of one keyed workflow that lives on messages. It
// does one thing at a time, so it knows exactly which job has the key and which messages are
// unread.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_INBOX_OWNER_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_INBOX_OWNER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/unread_messages.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class InboxOwner {
 public:
  InboxOwner(std::string queue, PatientClient* client)
      : queue_(std::move(queue)), client_(*client), random_(client->random()) {}

  void Start();
  // It then plays the round that it has begun, and one more.
  void Stop() { rounds_left_ = 1; }
  bool is_done() const { return is_done_; }

 private:
  using Then = std::function<void()>;
  struct InboxMail {
    std::string id;
    bool has_or_enqueue = false;
    bool has_started_job = false;
  };

  void BeginRound();
  void SendSome(uint64_t count, const Then& then);
  void NoteSent(const InboxMail& mail, const Outcome& outcome);
  void Reserve();
  void ReadRows(const Then& then);
  void RunHandler();
  // These end the run. `received`: how many of the unread messages the handler has taken.
  void EndRun(CompleteCommand command, size_t received, const PatientClient::OnOutcome& then);
  void Restart(size_t received);
  void Finish(size_t received);
  void NoteFinished(size_t received, const Outcome& outcome);
  void Bury();
  void Displace();
  void Kick();
  void Cancel();
  void LimitJobs(uint64_t jobs, const Then& then);
  void Forget();
  std::string_view Keep(std::string text) { return texts_.emplace_back(std::move(text)); }

  const std::string queue_;
  PatientClient& client_;
  Prng& random_;
  uint64_t rounds_left_ = UINT64_MAX;
  bool is_done_ = false;
  uint64_t mails_ = 0;
  std::deque<std::string> texts_;
  std::deque<UnreadMessages> readings_;  // commands point into them

  // The model.
  JobId job_ = {};  // 0: the key is free
  std::vector<InboxMail> unread_;
  std::set<std::string> known_ids_;

  // The current run.
  LeaseRef held_ = {};
  std::vector<std::string> steps_;
  uint32_t seen_steps_ = 0;
  uint32_t restarts_ = 0;
  std::vector<std::string> received_ids_;
  std::vector<uint32_t> unread_rows_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_INBOX_OWNER_H_
