#include "tests/cluster/chaos/send_back_load.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "client/client.h"
#include "client/duration.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/travel_audit.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {
namespace {

constexpr char kEventTopic[] = "events";
constexpr char kEventLetters[] = "events.dead";
constexpr char kEventCopies[] = "events.copies";
constexpr uint64_t kEventsPerSendBack = 10;
constexpr uint64_t kEventsPerBadOne = 4;

}  // namespace

absl::Status SendBackLoad::Start(int port) {
  v1::UpdateQueueRequest options;
  v1::Queue& queue = *options.mutable_queue();
  queue.set_name(kEventTopic);
  queue.set_dead_letter_queue(kEventLetters);
  queue.mutable_retry_policy()->set_max_attempts(2);
  *queue.mutable_retry_policy()->mutable_backoff_min() = ToProto(absl::Milliseconds(50));
  options.mutable_update_mask()->add_paths("*");
  RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::UpdateQueue, options).status());

  push::v1::UpdatePushRequest request;
  request.set_queue(kEventTopic);
  auto& settings = *request.mutable_settings();
  *settings.mutable_timeout() = ToProto(absl::Seconds(1));
  settings.add_subscribers()->set_url(absl::StrCat("http://127.0.0.1:", port, "/", kEventPath));
  settings.add_subscribers()->set_queue(kEventCopies);
  RETURN_IF_ERROR(
      client_.CallPath<push::v1::UpdatePushResponse>("/holdfast.push.v1.Push/UpdatePush", request)
          .status());
  producer_ = std::thread([this] {
    for (uint64_t number = 1; !stop_.WaitFor(absl::Milliseconds(250)); ++number) {
      Publish(number);
      if (number % kEventsPerSendBack == 0) SendBack();
    }
  });
  return absl::OkStatus();
}

void SendBackLoad::Publish(uint64_t number) {
  const std::string body =
      absl::StrCat(number % kEventsPerBadOne == 0 ? kBadEventPrefix : "good-", number);
  v1::EnqueueRequest request;
  request.set_queue(kEventTopic);
  request.set_request_id(MakeRequestId());
  request.add_jobs()->set_body(body);
  const auto answer = client_.Call(&v1::Holdfast::Stub::Enqueue, request);
  if (answer.ok() && !answer->results(0).has_error()) history_.acknowledged.insert(body);
}

// If the task fails, the next one takes its letters.
void SendBackLoad::SendBack() {
  manage::v1::StartTaskRequest start;
  start.set_request_id(MakeRequestId());
  manage::v1::TaskSpec& spec = *start.mutable_spec();
  spec.set_action(manage::v1::TASK_ACTION_MOVE);
  spec.set_queue(kEventLetters);
  spec.set_state(v1::JOB_STATE_READY);
  spec.set_to_origin(true);
  client_.CallPath<manage::v1::Task>(absl::StrCat(kManageMethods, "StartTask"), start)
      .IgnoreError();
}

void SendBackLoad::CollectCopies() {
  v1::ListJobsRequest request;
  request.set_queue(kEventCopies);
  request.set_state(v1::JOB_STATE_READY);
  request.set_view(v1::JOB_VIEW_FULL);
  request.set_page_size(1000);
  do {
    const auto page = client_.Call(&v1::Holdfast::Stub::ListJobs, request);
    if (!page.ok()) return;
    for (const v1::Job& job : page->jobs()) history_.copies[job.body()].insert(job.id());
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
}

void SendBackLoad::StopProducer() {
  stop_.Set();
  if (producer_.joinable()) producer_.join();
}

EventHistory SendBackLoad::Finish() {
  StopProducer();
  MonotonicTime next_task = MonotonicTime::Now();
  // After a timeout, the checker names the missing events.
  std::ignore = WaitUntil([&] {
    if (MonotonicTime::Now() >= next_task) {
      SendBack();
      next_task = MonotonicTime::Now() + absl::Seconds(1);
    }
    history_.received = receiver_->events();
    CollectCopies();
    return std::ranges::none_of(CheckEvents(history_), [](const Violation& found) {
      return found.rule == kPushArrivalRule;
    });
  });
  return history_;
}

}  // namespace holdfast::testing
