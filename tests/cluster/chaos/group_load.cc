#include "tests/cluster/chaos/group_load.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "client/client.h"
#include "client/duration.h"
#include "client/status.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast::testing {
namespace {

constexpr int kConsecutiveJobsOfGroup = 5;
constexpr absl::Duration kGroupJobLease = absl::Seconds(2);
// The cluster measures a lease by its own clocks, which may run a little fast.
constexpr absl::Duration kGroupJobLeaseAtLeast = absl::Milliseconds(1800);
constexpr absl::Duration kGroupsStuckAfter = absl::Seconds(60);

std::string GroupedQueueName(int number) { return absl::StrCat("grouped-", number); }

void FailGroupJob(const v1::Job& job, PatientClient* client) {
  v1::ReleaseRequest request;
  *request.add_leases() = job.lease();
  request.set_mode(v1::RELEASE_MODE_FAIL);
  // If the release is lost, the lease expires.
  client->Call(&v1::Holdfast::Stub::Release, request).IgnoreError();
}

}  // namespace

GroupLoad::GroupLoad(Options options)
    : options_(std::move(options)), client_(options_.addresses, &stop_producer_) {}

absl::Status GroupLoad::Start() {
  for (int queue = 0; queue < options_.queues; ++queue) {
    RETURN_IF_ERROR(CreateQueue(GroupedQueueName(queue)));
  }
  producer_ = std::thread([this] { Produce(); });
  for (int worker = 0; worker < options_.workers; ++worker) {
    workers_.emplace_back([this, worker] { Work(worker); });
  }
  return absl::OkStatus();
}

absl::Status GroupLoad::CreateQueue(const std::string& name) {
  v1::UpdateQueueRequest request;
  v1::Queue& queue = *request.mutable_queue();
  queue.set_name(name);
  queue.set_max_jobs(options_.backlog_max);
  queue.set_group_max_reserved(1);
  queue.set_group_failure(v1::GROUP_FAILURE_WAIT);
  // Without a backoff, a failed job would be first again even if its group did not wait.
  *queue.mutable_retry_policy()->mutable_backoff_min() = ToProto(absl::Milliseconds(50));
  queue.mutable_retry_policy()->set_multiplier_percent(100);
  request.mutable_update_mask()->add_paths("*");
  return client_.Call(&v1::Holdfast::Stub::UpdateQueue, request).status();
}

void GroupLoad::Produce() {
  int next_group = 0;
  for (int call = 1; !stop_producer_.WaitFor(options_.pause); ++call) {
    v1::EnqueueRequest request;
    request.set_queue(GroupedQueueName(call % options_.queues));
    request.set_request_id(MakeRequestId());
    for (int i = 0; i < options_.groups_per_call * kConsecutiveJobsOfGroup; ++i) {
      const int group = (next_group + i % options_.groups_per_call) % options_.groups;
      request.add_jobs()->set_group(absl::StrCat("tenant-", group));
    }
    const auto answer = client_.Call(&v1::Holdfast::Stub::Enqueue, request);
    if (!answer.ok() || answer->results(0).has_error()) continue;
    next_group = (next_group + options_.groups_per_call) % options_.groups;
    const absl::MutexLock lock(&mutex_);
    for (int i = 0; i < answer->results_size(); ++i) {
      if (answer->results(i).has_error()) continue;
      JobsOfGroup& jobs = history_[absl::StrCat(request.queue(), "/", request.jobs(i).group())];
      jobs.try_emplace(answer->results(i).job_id());
    }
  }
}

void GroupLoad::Work(int worker) {
  Prng random(options_.seed + static_cast<uint64_t>(worker));
  std::vector<std::string> addresses = options_.addresses;
  random.Shuffle(&addresses);
  PatientClient client(addresses, &stop_workers_);
  // Each call gets a new request id from the client, so no give-back can end a lease that we hold.
  v1::ReserveRequest request;
  request.add_queues(GroupedQueueName(worker % options_.queues));
  *request.mutable_wait() = ToProto(absl::Milliseconds(500));
  *request.mutable_lease() = ToProto(kGroupJobLease);
  while (!stop_workers_.IsSet()) {
    const int64_t asked_micros = NowMicros();
    const auto answer = client.Call(&v1::Holdfast::Stub::Reserve, request);
    if (!answer.ok()) {
      stop_workers_.WaitFor(absl::Milliseconds(50));
    } else if (!answer->jobs().empty()) {
      Handle(answer->jobs(0), asked_micros, &client, &random);
    }
  }
}

void GroupLoad::Handle(const v1::Job& job, int64_t asked_micros, PatientClient* client,
                       Prng* random) {
  GroupHandOut hand_out = {
      .token = job.lease().token(),
      .received_micros = NowMicros(),
      .held_until_micros = asked_micros + absl::ToInt64Microseconds(kGroupJobLeaseAtLeast)};
  // The work, during which a second lease in the group would show.
  stop_workers_.WaitFor(absl::Milliseconds(static_cast<int64_t>(random->Between(1, 10))));
  const uint64_t percentile = random->Below(100);
  if (percentile > 0) {
    hand_out.ending_micros = NowMicros();
    hand_out.held_until_micros = std::min(hand_out.held_until_micros, hand_out.ending_micros);
    hand_out.ending = percentile <= 10 ? LeaseEnding::kFailed : DeleteJob(job, client);
  }
  if (hand_out.ending == LeaseEnding::kFailed) FailGroupJob(job, client);
  const absl::MutexLock lock(&mutex_);
  history_[absl::StrCat(job.queue(), "/", job.group())][job.id()].push_back(hand_out);
}

LeaseEnding GroupLoad::DeleteJob(const v1::Job& job, PatientClient* client) {
  v1::DeleteRequest request;
  *request.add_leases() = job.lease();
  request.set_request_id(MakeRequestId());
  const auto answer = client->Call(&v1::Holdfast::Stub::Delete, request);
  if (!answer.ok()) return LeaseEnding::kDeleted;
  const v1::LeaseResult& result = answer->results(0);
  if (!result.has_error()) ++deleted_;
  // Only this reason shows that the job still exists, so that no earlier try has deleted it.
  const bool is_refused = DetailsOf(FromRpcStatus(result.error())).reason == "LEASE_INVALID";
  return is_refused ? LeaseEnding::kDeleteRefused : LeaseEnding::kDeleted;
}

void GroupLoad::AwaitDrained(std::vector<Violation>* violations) {
  for (int queue = 0; queue < options_.queues; ++queue) {
    v1::ListGroupsRequest request;
    request.set_queue(GroupedQueueName(queue));
    request.set_page_size(3);
    absl::StatusOr<v1::ListGroupsResponse> left;
    const auto is_drained = [&] {
      left = client_.Call(&v1::Holdfast::Stub::ListGroups, request);
      return left.ok() && left->groups().empty();
    };
    for (uint64_t before = deleted(); !WaitUntil(is_drained, kGroupsStuckAfter);) {
      if (std::exchange(before, deleted()) != deleted()) continue;
      violations->push_back({kGroupFinishRule, absl::StrCat(request.queue(), " does not drain: ",
                                                            left.ok() ? left->ShortDebugString()
                                                                      : left.status().ToString())});
      break;
    }
  }
}

void GroupLoad::StopThreads() {
  stop_producer_.Set();
  stop_workers_.Set();
  if (producer_.joinable()) producer_.join();
  for (std::thread& worker : std::exchange(workers_, {})) worker.join();
}

GroupLoad::Result GroupLoad::Finish() {
  stop_producer_.Set();
  producer_.join();
  std::vector<Violation> undrained;
  AwaitDrained(&undrained);
  StopThreads();
  const absl::MutexLock lock(&mutex_);
  Result result = {{{"ordered groups", history_.size()}}, CheckOrderedGroups(history_)};
  result.violations.insert(result.violations.begin(), undrained.begin(), undrained.end());
  for (const auto& [group, jobs] : history_) {
    result.checked[kGroupJobsChecked] += jobs.size();
    for (const auto& [id, hand_outs] : jobs) {
      for (const GroupHandOut& one : hand_outs) {
        result.checked[kGroupFailuresChecked] += one.ending == LeaseEnding::kFailed ? 1 : 0;
        result.checked[kGroupExpiriesChecked] += one.ending == LeaseEnding::kDropped ? 1 : 0;
      }
    }
  }
  return result;
}

}  // namespace holdfast::testing
