// Answers GroupFailures. Open console pages share a first page for as long as its jobs do not
// change. A large scan is also reused for 0.2 ms for each job, which bounds its share of the CPU.
//
// Dead letters are read from any replica, so a dead letter queue whose shard is down does not stop
// a call about another queue.
//
// Bounds: 20 queues, 10,000 groups while scanning one of them, and 16 remembered answers.
// Thread-safety: thread-compatible, on a thread that may block.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_FAILURE_GROUPS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_FAILURE_GROUPS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/monotonic_time.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/metrics/queue_trends.h"

namespace holdfast {

// The position of a scan in one queue and state.
struct FailureCursor {
  std::string queue = {};
  JobState state = JobState::kBuried;
  SetKey after = {};
  std::string bound = {};   // empty before the first page
  std::string origin = {};  // with kReady: only the dead letters of this queue. Empty: of any
};
// nullopt: GroupFailures did not return this token.
std::optional<std::vector<FailureCursor>> ParseFailureCursors(const std::string& token);

// Where to look for failed jobs.
struct FailureSources {
  std::vector<std::string> queues = {};     // for their buried and delayed jobs
  std::vector<FailureCursor> letters = {};  // the ready jobs of dead letter queues
  uint64_t omitted_queues = 0;
};

class FailureGroups {
 public:
  explicit FailureGroups(BlockingEngine* engine) : engine_(engine) {}

  // `trends` chooses the queues if the request names none. REQUIRES: the caller may inspect the
  // queue that the request names.
  std::optional<Failure> Group(const auth::Caller& caller, const QueueTrends& trends,
                               const manage::v1::GroupFailuresRequest& request,
                               manage::v1::GroupFailuresResponse* response);

 private:
  struct Remembered {
    std::string question;
    uint64_t jobs_hash = 0;
    MonotonicTime reused_until;  // even if the jobs have changed
    manage::v1::GroupFailuresResponse response;
  };

  FailureSources SourcesOf(const auth::Caller& caller, const QueueRecord& queue);
  std::optional<Failure> FirstPage(const FailureSources& sources, uint32_t scan_limit,
                                   manage::v1::GroupFailuresResponse* response);
  std::optional<Failure> Scan(std::vector<FailureCursor> cursors, uint32_t scan_limit,
                              manage::v1::GroupFailuresResponse* response);

  BlockingEngine* const engine_;
  std::deque<Remembered> remembered_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_FAILURE_GROUPS_H_
