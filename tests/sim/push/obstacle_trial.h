// Requires that good jobs reach a healthy webhook within a bound, although other jobs are ahead of
// them. Each seed draws one obstacle: jobs that always get a 502, hang or take long, or a backlog
// that is less urgent, paused or expired.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_OBSTACLE_TRIAL_H_
#define HOLDFAST_TESTS_SIM_PUSH_OBSTACLE_TRIAL_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/push_reply.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class ObstacleTrial {
 public:
  static constexpr char kQueue[] = "obstructed";
  // A subscribing queue makes the pusher reserve jobs long before the webhook has room for them.
  enum class Subscribers : uint8_t { kWebhook, kWebhookAndQueue };

  explicit ObstacleTrial(PatientClient* client) : client_(client) {}

  // REQUIRES: the faults have ended.
  void Begin(Subscribers subscribers);
  // REQUIRES: the request is for a job of kQueue.
  PushReply Receive(const PushAttempt& attempt);
  // Empty once all good jobs have arrived. Fails the run if they are overdue.
  std::string Missing() const;

 private:
  struct Obstacle {
    const char* rule = "";
    uint64_t jobs = 0;
    PushReply reply = {};   // to each of them
    SimTime head_start{0};  // the good jobs follow within this time
    SimTime bound{0};       // from their enqueue
    PushSettings settings = {};
    JobSpec spec = {};  // its group, if any, is paused after the head start
  };

  Obstacle DrawObstacle(Subscribers subscribers);
  Obstacle DrawBacklog(Subscribers subscribers);
  void AddGoodJobs();
  void Add(uint64_t jobs, const JobSpec& spec, std::string_view kind, std::function<void()> next);

  PatientClient* const client_;
  Obstacle obstacle_;
  std::string settings_;  // encoded
  std::optional<SimTime> deadline_;
  std::set<JobId> arrived_;  // the good jobs
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_OBSTACLE_TRIAL_H_
