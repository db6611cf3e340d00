#include "tests/cluster/chaos/push_load.h"

#include <array>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "client/client.h"
#include "client/duration.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast::testing {
namespace {

constexpr std::array kPushedQueues = {"pushed-0", "pushed-1", "pushed-2"};
constexpr size_t kPushedGroups = 8;  // in each queue
constexpr int kPushedJobsPerCall = 3;
constexpr uint64_t kPushedBacklogMax = 100;  // of each queue, which refuses more jobs

}  // namespace

PushLoad::PushLoad(const std::vector<std::string>& addresses, LoopbackPort port, uint64_t seed)
    : port_(port.number),
      receiver_(std::move(port.listeners), seed),
      send_backs_(addresses, &receiver_),
      client_(addresses, &stop_),
      history_{.subscribers = {"billing", "search"}} {}

absl::Status PushLoad::Start() {
  for (const char* const queue : kPushedQueues) RETURN_IF_ERROR(CreateQueue(queue));
  RETURN_IF_ERROR(send_backs_.Start(port_));
  producer_ = std::thread([this] { Produce(); });
  return absl::OkStatus();
}

absl::Status PushLoad::CreateQueue(const std::string& name) {
  v1::UpdateQueueRequest options;
  v1::Queue& queue = *options.mutable_queue();
  queue.set_name(name);
  queue.set_max_jobs(kPushedBacklogMax);
  queue.set_group_max_reserved(1);
  queue.set_group_failure(v1::GROUP_FAILURE_WAIT);
  *queue.mutable_retry_policy()->mutable_backoff_min() = ToProto(absl::Milliseconds(50));
  queue.mutable_retry_policy()->set_multiplier_percent(100);
  options.mutable_update_mask()->add_paths("*");
  RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::UpdateQueue, options).status());

  push::v1::UpdatePushRequest request;
  request.set_queue(name);
  *request.mutable_settings()->mutable_timeout() = ToProto(absl::Seconds(1));
  for (const std::string& path : history_.subscribers) {
    request.mutable_settings()->add_subscribers()->set_url(
        absl::StrCat("http://127.0.0.1:", port_, "/", path));
  }
  return client_
      .CallPath<push::v1::UpdatePushResponse>("/holdfast.push.v1.Push/UpdatePush", request)
      .status();
}

void PushLoad::Produce() {
  for (size_t call = 0; !stop_.WaitFor(absl::Milliseconds(150)); ++call) {
    v1::EnqueueRequest request;
    request.set_queue(kPushedQueues.at(call % kPushedQueues.size()));
    request.set_request_id(MakeRequestId());
    const std::string group = absl::StrCat(request.queue(), "/tenant-", call % kPushedGroups);
    for (int i = 0; i < kPushedJobsPerCall; ++i) {
      auto* const job = request.add_jobs();
      job->set_group(group);
      job->set_body(group);
    }
    const auto answer = client_.Call(&v1::Holdfast::Stub::Enqueue, request);
    if (!answer.ok()) continue;
    for (const auto& result : answer->results()) {
      if (!result.has_error()) history_.acknowledged[group].insert(result.job_id());
    }
  }
}

std::vector<Violation> PushLoad::AwaitDrained() {
  std::vector<Violation> violations;
  for (const char* const queue : kPushedQueues) {
    v1::ListGroupsRequest request;
    request.set_queue(queue);
    request.set_page_size(3);
    absl::StatusOr<v1::ListGroupsResponse> left;
    const auto is_drained = [&] {
      left = client_.Call(&v1::Holdfast::Stub::ListGroups, request);
      return left.ok() && left->groups().empty();
    };
    if (WaitUntil(is_drained)) continue;
    violations.push_back({kPushArrivalRule, absl::StrCat(queue, " does not drain: ",
                                                         left.ok() ? left->ShortDebugString()
                                                                   : left.status().ToString())});
  }
  return violations;
}

void PushLoad::StopProducer() {
  stop_.Set();
  if (producer_.joinable()) producer_.join();
}

PushLoad::Result PushLoad::Finish() {
  StopProducer();
  Result result = {{{kPushedJobsChecked, 0}}, AwaitDrained()};
  history_.received = receiver_.received();
  for (Violation& found : CheckPushes(history_)) result.violations.push_back(std::move(found));
  for (const auto& [group, jobs] : history_.acknowledged) {
    result.checked[kPushedJobsChecked] += jobs.size();
  }
  for (const ReceivedPush& push : history_.received) {
    result.checked["pushed jobs: failed requests"] += push.is_success ? 0 : 1;
  }
  const EventHistory events = send_backs_.Finish();
  for (Violation& found : CheckEvents(events)) result.violations.push_back(std::move(found));
  for (const auto& [body, event] : events.received) {
    result.checked[kReturnedEventsChecked] += event.jobs.size() > 1 ? 1 : 0;
  }
  return result;
}

}  // namespace holdfast::testing
