#include "tests/cluster/chaos/batch_producer.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/duration.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/travel_checkers.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

// Longer than any run, even for a restore that finds the clocks a day off.
constexpr absl::Duration kBeyondBatchRun = absl::Hours(10 * 24);

class PlannedBatch {
 public:
  PlannedBatch(std::string name, PatientClient* client, Prng* random, TravelLog* log)
      : name_(std::move(name)),
        queue_(kBatchQueues[random->Below(2)]),
        client_(*client),
        random_(*random),
        log_(*log) {}

  void Produce() {
    story_.is_cancelled = random_.Chance(1, 6);
    story_.is_certain = MakeCalls();
    log_.Record([&](TravelLog::Contents& log) {
      BatchStory& recorded = log.history.batches[name_];
      story_.follow_ups = std::move(recorded.follow_ups);
      recorded = story_;
    });
  }

 private:
  bool MakeCalls() {
    const bool is_successful = !story_.is_cancelled && random_.Chance(1, 3);
    v1::EnqueueRequest request = NewCall();
    request.mutable_batch()->mutable_on_end()->set_queue(kSummaryQueue);
    request.mutable_batch()->mutable_on_end()->mutable_job()->set_body(
        BodyOfStep({kOnEndKind + name_}));
    *request.mutable_batch()->mutable_on_success() = request.batch().on_end();
    request.mutable_batch()->mutable_on_success()->mutable_job()->set_body(
        BodyOfStep({kOnSuccessKind + name_}));
    *request.mutable_batch()->mutable_keep() = ToProto(kBeyondBatchRun);
    std::string held;
    if (!is_successful) {
      held = AddMember("/held", &story_.planned.cancelled, &request);
      *request.mutable_jobs(0)->mutable_delay() = ToProto(kBeyondBatchRun);
    }
    uint64_t held_id = 0;
    for (uint64_t calls = random_.Between(1, 3); calls > 0; --calls, request = NewCall()) {
      for (uint64_t jobs = random_.Below(5); jobs > 0; --jobs) AddWork(is_successful, &request);
      // Half of the cancelled batches are still open.
      if (calls == 1 && (!story_.is_cancelled || random_.Chance(1, 2))) {
        request.mutable_batch()->set_close(true);
        if (!story_.is_cancelled) story_.last_call_micros = NowMicros();
      }
      const auto answer = client_.Call(&v1::Holdfast::Stub::Enqueue, request);
      if (!answer.ok()) return false;
      for (const v1::EnqueueResult& result : answer->results()) {
        if (result.has_error()) return false;
        if (held_id == 0) held_id = result.job_id();
      }
      // Meanwhile the workers may empty the batch, which must not end it.
      StopSignal().WaitFor(absl::Milliseconds(static_cast<int64_t>(random_.Below(150))));
    }
    return is_successful || (story_.is_cancelled ? Cancel() : DeleteMember(held, held_id));
  }

  v1::EnqueueRequest NewCall() const {
    v1::EnqueueRequest request;
    request.set_queue(queue_);
    request.set_request_id(MakeRequestId());
    request.mutable_batch()->set_name(name_);
    return request;
  }

  void Plan(const std::string& member, uint64_t* count) {
    story_.members.push_back(member);
    ++story_.planned.total;
    ++*count;
  }

  std::string AddMember(const char* role, uint64_t* count, v1::EnqueueRequest* request) {
    std::string member = absl::StrCat(kMemberKind, name_, "/", story_.members.size(), role);
    Plan(member, count);
    request->add_jobs()->set_body(BodyOfStep({member}));
    return member;
  }

  void AddWork(bool is_successful, v1::EnqueueRequest* request) {
    if (!is_successful && random_.Chance(1, 4)) {
      AddMember(kFailingMember, &story_.planned.failed, request);
    } else if (random_.Chance(1, 4)) {
      const std::string parent = AddMember(kParentMember, &story_.planned.done, request);
      for (const std::string& child : ChildrenOfMember(parent)) Plan(child, &story_.planned.done);
    } else {
      AddMember("", &story_.planned.done, request);
    }
    // A slow member gives an early follow-up the time to show.
    if (random_.Chance(1, 4)) {
      *request->mutable_jobs()->rbegin()->mutable_delay() = ToProto(absl::Milliseconds(400));
    }
  }

  bool Cancel() {
    v1::CancelBatchRequest request;
    request.set_queue(queue_);
    request.set_name(name_);
    story_.last_call_micros = NowMicros();
    return client_.Call(&v1::Holdfast::Stub::CancelBatch, request).ok();
  }

  bool DeleteMember(const std::string& member, uint64_t id) {
    log_.Record([&](TravelLog::Contents& log) {
      log.history.steps[{member}].endings.push_back({NowMicros()});
    });
    v1::DeleteJobsRequest request;
    request.add_job_ids(id);
    request.set_request_id(MakeRequestId());
    const auto answer = client_.Call(&v1::Holdfast::Stub::DeleteJobs, request);
    return answer.ok() && !answer->results(0).has_error();
  }

  const std::string name_;
  const std::string queue_;
  PatientClient& client_;
  Prng& random_;
  TravelLog& log_;
  BatchStory story_;
};

}  // namespace

void ProduceBatch(const std::string& name, PatientClient* client, Prng* random, TravelLog* log) {
  PlannedBatch(name, client, random, log).Produce();
}

}  // namespace holdfast::testing
