#include "tests/cluster/chaos/travel_worker.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/duration.h"
#include "grpcpp/grpcpp.h"
#include "tests/cluster/connection.h"
#include "tests/cluster/rpc_outcome.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kTravelLease = absl::Seconds(2);
// Its deadline ends a stream whatever is in flight, also at a silent node.
constexpr absl::Duration kTravelStreamLife = absl::Seconds(1);
constexpr int kTravelJobsHeldMax = 8;

void NoteCompleteResult(const v1::LeaseResult& result, StepEnding* ending) {
  if (!result.has_error()) {
    ending->was_accepted = true;
    return;
  }
  const std::string reason = JudgeItem(result.error()).reason;
  if (reason == "LEASE_INVALID" || reason == "JOB_NOT_FOUND") ending->was_refused = true;
}

v1::FollowUp* AddTravelStep(const std::string& queue, const TravelStep& step,
                            v1::CompleteRequest* request) {
  v1::FollowUp* const follow_up = request->add_follow_ups();
  follow_up->set_queue(queue);
  follow_up->mutable_job()->set_body(BodyOfStep(step));
  return follow_up;
}

}  // namespace

void TravelWorker::RunUnaryCalls() {
  v1::ReserveRequest request;
  for (const char* queue : {kHopQueues[0], kBatchQueues[0], kOneAttemptQueues[0], +kNarrowQueue}) {
    request.add_queues(queue);
  }
  request.set_max_jobs(kTravelJobsHeldMax);
  *request.mutable_wait() = ToProto(absl::Milliseconds(500));
  *request.mutable_lease() = ToProto(kTravelLease);
  while (!stop_.WaitFor(absl::Milliseconds(50))) {
    const auto answer = client_.Call(&v1::Holdfast::Stub::Reserve, request);
    if (!answer.ok()) continue;
    for (const v1::Job& job : answer->jobs()) {
      std::optional<Completion> completion = Receive(job);
      if (!completion.has_value()) continue;
      if (random_.Chance(1, 30)) {
        v1::ReleaseRequest release;
        *release.add_leases() = job.lease();
        client_.Call(&v1::Holdfast::Stub::Release, release).IgnoreError();
      }
      for (int i = 0; i < completion->tries; ++i) CallComplete(&*completion);
      RecordEnding(*completion, "unary");
    }
  }
}

void TravelWorker::RunStreams() {
  while (!stop_.WaitFor(absl::Milliseconds(50))) {
    const auto connection =
        Connection::Open(addresses_[random_.Below(addresses_.size())], absl::Milliseconds(400));
    if (connection.ok()) RunStream((*connection)->stub());
  }
}

void TravelWorker::RunStream(v1::Holdfast::StubInterface* node) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kTravelStreamLife));
  const auto stream = node->Work(&context);
  v1::WorkRequest request;
  v1::Subscribe& subscribe = *request.mutable_subscribe();
  for (const char* queue : {kHopQueues[1], kBatchQueues[1], kOneAttemptQueues[1], +kSummaryQueue}) {
    subscribe.add_queues(queue);
  }
  subscribe.set_max_held_jobs(kTravelJobsHeldMax);
  *subscribe.mutable_lease() = ToProto(kTravelLease);
  stream->Write(request);        // If a write fails, so does a later read.
  std::vector<Completion> sent;  // by sequence
  for (v1::WorkResponse response; stream->Read(&response);) {
    for (const v1::SettlementResult& result : response.results()) {
      if (result.results().empty()) continue;
      NoteCompleteResult(result.results(0), &sent.at(result.sequence()).ending);
    }
    request.Clear();
    for (const v1::Job& job : response.jobs()) {
      std::optional<Completion> completion = Receive(job);
      if (!completion.has_value()) continue;
      for (int i = 0; i < completion->tries; ++i) {
        v1::Settlement* const settlement = request.add_settlements();
        settlement->set_sequence(sent.size());
        *settlement->mutable_complete_job() = completion->request;
      }
      sent.push_back(*std::move(completion));
    }
    if (!request.settlements().empty()) stream->Write(request);
  }
  stream->Finish();
  for (Completion& completion : sent) {
    if (!completion.ending.was_accepted && !completion.ending.was_refused) {
      CallComplete(&completion);
    }
    RecordEnding(completion, "on a stream");
  }
}

std::optional<TravelWorker::Completion> TravelWorker::Receive(const v1::Job& job) {
  Completion completion = {.step = StepOfBody(job.body()), .ending = {NowMicros()}};
  const std::string& name = completion.step.name;
  log_.Record([&](TravelLog::Contents& log) {
    std::set<uint64_t>& ids = log.history.steps[completion.step].job_ids;
    if (!ids.insert(job.id()).second) ++log.checked["travelling jobs handed out again"];
    if (job.queue() != kSummaryQueue) return;
    // The name after the kind is the batch's.
    log.history.batches[name.substr(name.find('/') + 1)].follow_ups.push_back(
        {NowMicros(), MemberCountsOf(job.ended_batch())});
  });
  if (random_.Chance(1, 100)) return std::nullopt;
  *completion.request.mutable_lease() = job.lease();
  completion.request.set_request_id(MakeRequestId());
  completion.tries = random_.Chance(1, 5) ? 2 : 1;
  if (random_.Chance(name.starts_with(kLetterKind) ? 6 : 1, 10)) {
    completion.request.set_mode(v1::COMPLETE_MODE_FAIL);
  } else {
    PlanSuccess(job, &completion);
  }
  return completion;
}

void TravelWorker::PlanSuccess(const v1::Job& job, Completion* completion) {
  const std::string& name = completion->step.name;
  const TravelStep next = {name, completion->step.number + 1};
  v1::CompleteRequest* const request = &completion->request;
  if (name.starts_with(kChainKind) && next.number < kLastChainStep) {
    const char* const queue = random_.Chance(1, 10) ? kNarrowQueue : kHopQueues[random_.Below(2)];
    AddTravelStep(queue, next, request);
  } else if (!name.starts_with(kMemberKind)) {
    AddTravelStep(kLastStepQueue, next, request);
  } else if (name.ends_with(kFailingMember)) {
    request->set_mode(v1::COMPLETE_MODE_BURY);
  } else if (name.ends_with(kParentMember)) {
    for (const std::string& child : ChildrenOfMember(name)) {
      AddTravelStep(job.queue(), {child}, request)->set_join_batch(true);
    }
  }
}

void TravelWorker::CallComplete(Completion* completion) {
  const auto answer = client_.Call(&v1::Holdfast::Stub::Complete, completion->request);
  if (answer.ok()) NoteCompleteResult(answer->results(0), &completion->ending);
}

void TravelWorker::RecordEnding(const Completion& completion, const char* way) {
  if (completion.request.mode() == v1::COMPLETE_MODE_FAIL) return;
  log_.Record([&](TravelLog::Contents& log) {
    log.history.steps[completion.step].endings.push_back(completion.ending);
    ++log.checked[absl::StrCat("Completes: ", way)];
    if (completion.tries > 1) ++log.checked["Completes: repeated"];
    if (completion.ending.was_refused) ++log.checked["Completes: refused"];
  });
}

}  // namespace holdfast::testing
