// The steps of one client on its own queues. Each step waits for the one before it and takes effect
// once, so its answer is known in advance, whatever happens to the cluster.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it, and it never moves.

#ifndef HOLDFAST_TESTS_SIM_STORIES_STORY_H_
#define HOLDFAST_TESTS_SIM_STORIES_STORY_H_

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class Story {
 public:
  // What the steps so far have learned.
  struct Seen {
    QueueRevision revision;   // of the last ReadRevision; 0: the queue was missing
    Outcome outcome;          // of the last command
    std::vector<Job> grants;  // of each Take
    Job job;                  // of the last Await
    std::string payload;
  };

  Story(std::string name, PatientClient* client) : name_(std::move(name)), client_(client) {}

  // The name of one of its queues. It lasts as long as the story.
  std::string_view Queue(const char* role) { return *queues_.insert(name_ + role).first; }
  PatientClient& client() { return *client_; }

  // --- Each of these adds a step. A wrong answer breaks the rule that was named last.
  void Rule(const char* rule);
  void Do(const CommandBody& body);
  void Do(const std::function<CommandBody(const Seen&)>& make, OutcomeCode code = OutcomeCode::kOk);
  // Enqueues a job with a typed attribute and an envelope. Requires the revision that was seen.
  void Send(std::string_view queue, const JobSpec& spec, const RequestIdentity& request,
            OutcomeCode code = OutcomeCode::kOk, Rejections rejects = {});
  // Reserves a job, and notes the time. REQUIRES: one is ready then.
  void Take(std::string_view queue);
  // Reserves with the revision that was seen, which must be refused.
  void TakeInVain(std::string_view queue);
  void ReadRevision(std::string_view queue);
  // Waits until the queue has a job in that state. It must be the only one.
  void Await(std::string_view queue, JobState state);
  void Check(const std::function<bool(const Seen&)>& holds);

  // Runs the next step, which goes on to the others.
  void Next();
  bool finished() const { return begun_ > steps_.size(); }
  std::string Where() const;

 private:
  void Repeat();
  void GoOnIf(bool holds);
  PatientClient::OnOutcome Expecting(OutcomeCode code);
  void Reserve(std::string_view queue, PatientClient::OnOutcome done);

  const std::string name_;
  PatientClient* const client_;
  std::set<std::string> queues_;
  std::vector<std::function<void()>> steps_;
  size_t begun_ = 0;
  const char* rule_ = "a story can begin";
  RequestIdentity reserve_ = client_->NewRequest();  // of the next one
  Seen seen_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_STORIES_STORY_H_
