#include "tests/cluster/chaos/basic_load.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <set>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/prng.h"
#include "base/status_macros.h"
#include "proto/holdfast/basic/v1/basic.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/takeover_checkers.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

using BasicStub = basic::v1::JobQueue::Stub;

constexpr size_t kBasicBacklogMax = 50;
constexpr absl::Duration kBasicDoneWithin = absl::Seconds(120);

struct BasicWorkerKind {
  uint32_t slots = 0;  // distinct, because it is part of the queue's name
  bool takes_over = false;
};
constexpr BasicWorkerKind kBasicWorkers[] = {{1}, {2}, {4}, {5, true}, {8, true}};

// A slow machine must not let a lease expire in a gentle run.
int64_t BasicLeaseSeconds(bool is_gentle) { return is_gentle ? 8 : 2; }

std::unique_ptr<BasicStub> OpenBasicStub(const std::string& address) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 2000);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 2000);
  return basic::v1::JobQueue::NewStub(
      grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments));
}

}  // namespace

// One queue, its producer and its worker.
class BasicLoad::Lane {
 public:
  Lane(const std::vector<std::string>& addresses, BasicWorkerKind kind, bool is_gentle)
      : queue_(absl::StrCat("basic-", kind.slots)),
        slots_(kind.slots),
        takes_over_(kind.takes_over),
        is_gentle_(is_gentle) {
    for (const std::string& address : addresses) stubs_.push_back(OpenBasicStub(address));
  }
  ~Lane() {
    stop_producer_.Set();
    stop_.Set();
    {
      absl::MutexLock lock(&mutex_);
      is_stopped_ = true;
      if (reserve_ != nullptr) reserve_->TryCancel();
    }
    for (std::thread& thread : threads_) thread.join();
  }

  const std::string& queue() const { return queue_; }

  void Start() {
    threads_.emplace_back([this] { Produce(); });
    threads_.emplace_back([this] { Receive(); });
    if (takes_over_) threads_.emplace_back([this] { CancelCalls(); });
    for (uint32_t i = 0; i < slots_; ++i) threads_.emplace_back([this] { Handle(); });
  }

  void StopProducing() { stop_producer_.Set(); }

  void Finish(Result* result) {
    absl::MutexLock lock(&mutex_);
    mutex_.AwaitWithTimeout(absl::Condition(this, &Lane::IsDone), kBasicDoneWithin);
    for (const std::string& name : undone_) {
      Break("basic jobs are done", absl::StrCat("job ", name, " never had a Delete that counted"));
    }
    result->checked["jobs of basic workers"] += records_.size();
    result->checked["basic jobs that outlasted their lease"] += long_jobs_;
    result->violations.insert(result->violations.end(), violations_.begin(), violations_.end());
  }

  // REQUIRES: Finish has returned.
  void JudgeTakeovers(Result* result) {
    std::map<std::string, Record> records;
    {
      absl::MutexLock lock(&mutex_);
      if (previous_call_.empty()) return;
      records = records_;
    }
    for (auto& [name, record] : records) {
      const std::string finisher = record.hand_outs.size() > 1 ? ResultOf(record.id) : "";
      for (BasicHandOut& hand_out : record.hand_outs) {
        hand_out.has_finished_job = finisher == absl::StrCat(hand_out.token);
        result->checked[kTakeoversChecked] += hand_out.adopting_call != 0 ? 1 : 0;
      }
      const std::vector<Violation> found =
          CheckTakeovers(record.id, {record.hand_outs.begin(), record.hand_outs.end()});
      result->violations.insert(result->violations.end(), found.begin(), found.end());
    }
  }

 private:
  struct Record {
    std::string id;
    uint32_t last_attempt = 0;
    std::deque<BasicHandOut> hand_outs = {};
  };
  struct Received {
    basic::v1::Job job;
    uint64_t call = 0;
    BasicHandOut* hand_out = nullptr;  // in its record
  };

  bool IsDone() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return !is_producing_ && undone_.empty();
  }
  bool HasWork() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return is_stopped_ || !received_.empty();
  }
  void Break(const char* rule, const std::string& what) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    violations_.push_back({rule, absl::StrCat(queue_, ": ", what)});
  }

  // Repeats the call at one node after another until it has a verdict.
  template <class Request, class Response>
  grpc::Status Repeat(grpc::Status (BasicStub::*method)(grpc::ClientContext*, const Request&,
                                                        Response*),
                      const Request& request, Response* response) {
    grpc::Status status;
    do {
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(5));
      status = (*stubs_[next_node_++ % stubs_.size()].*method)(&context, request, response);
    } while (!status.ok() && status.error_code() != grpc::ABORTED &&
             status.error_code() != grpc::NOT_FOUND && !stop_.WaitFor(absl::Milliseconds(50)));
    return status;
  }

  void Produce() {
    for (uint64_t number = 1; !stop_producer_.WaitFor(absl::Milliseconds(200)); ++number) {
      basic::v1::EnqueueRequest request;
      request.set_queue(queue_);
      request.set_body(absl::StrCat(number));
      request.set_dedup_key(request.body());
      if (takes_over_) request.set_keep_result_seconds(86'400);
      {
        absl::MutexLock lock(&mutex_);
        if (undone_.size() >= kBasicBacklogMax) continue;
        undone_.insert(request.body());
      }
      basic::v1::EnqueueResponse response;
      if (!Repeat(&BasicStub::Enqueue, request, &response).ok()) continue;
      absl::MutexLock lock(&mutex_);
      NoteId(request.body(), response.id());
    }
    absl::MutexLock lock(&mutex_);
    is_producing_ = false;
  }

  Record& NoteId(const std::string& name, const std::string& id)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Record& record = records_.try_emplace(name, Record{id}).first->second;
    if (record.id != id) {
      Break("a dedup key adds one job", absl::StrCat(name, " is ", record.id, " and ", id));
    }
    return record;
  }

  void Receive() {
    basic::v1::ReserveRequest request;
    request.add_queues(queue_);
    request.set_slots(slots_);
    // A job returns at this time if a partition swallows it just before its node ends the call.
    request.set_max_run_seconds(is_gentle_ ? 3600 : 30);
    for (uint64_t call = slots_; !stop_.WaitFor(absl::Milliseconds(100)); ++call) {
      grpc::ClientContext context;
      {
        absl::MutexLock lock(&mutex_);
        if (is_stopped_) return;
        reserve_ = &context;
        has_responded_ = false;
        request.set_previous_call(previous_call_);
        request.clear_leases();
        for (const auto& [lease, hand_out] : held_) {
          if (takes_over_) request.add_leases(lease);
        }
      }
      const MonotonicTime begin = MonotonicTime::Now();
      const auto reader = stubs_[call % stubs_.size()]->Reserve(&context, request);
      for (basic::v1::ReserveResponse response; reader->Read(&response);) {
        if (takes_over_) NoteTakeover(request, response, call);
        for (const basic::v1::Job& job : response.jobs()) Accept({job, call}, begin);
      }
      reader->Finish();
      absl::MutexLock lock(&mutex_);
      reserve_ = nullptr;
    }
  }

  void NoteTakeover(const basic::v1::ReserveRequest& request,
                    const basic::v1::ReserveResponse& response, uint64_t call) {
    absl::MutexLock lock(&mutex_);
    if (response.call().empty() || std::exchange(has_responded_, true)) return;
    previous_call_ = response.call();
    for (const std::string& lease : request.leases()) {
      const auto held = held_.find(lease);
      if (held != held_.end() && held->second->adopting_call == 0)
        held->second->adopting_call = call;
    }
  }

  // Under harsh faults, it also leaves calls that have not responded. A paused node then sends
  // their commands late.
  void CancelCalls() {
    Prng random(slots_);
    while (!stop_.WaitFor(absl::Milliseconds(random.Between(200, 2'500)))) {
      absl::MutexLock lock(&mutex_);
      const bool may_cancel = is_gentle_ ? has_responded_ : !previous_call_.empty();
      if (reserve_ != nullptr && may_cancel) reserve_->TryCancel();
    }
  }

  // A lease that has ended takes no slot in the next call, but none ends in a gentle run.
  uint32_t& SlotsTaken(uint64_t call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return unsettled_[is_gentle_ && !previous_call_.empty() ? 0 : call];
  }

  void Accept(Received received, MonotonicTime call_begin) {
    const basic::v1::Job& job = received.job;
    absl::MutexLock lock(&mutex_);
    if (++SlotsTaken(received.call) > slots_) {
      Break("a basic worker gets no job beyond its slots", "it got job " + job.id());
    }
    Record& record = NoteId(job.body(), job.id());
    // An earlier attempt may arrive late, from a node that was paused.
    if (!undone_.contains(job.body()) && job.attempt() > record.last_attempt) {
      Break("a delete is final", "job " + job.id() + " came back");
    }
    if (!record.hand_outs.empty() && is_gentle_) Break("basic jobs run once", "job " + job.id());
    record.hand_outs.push_back({.token = job.fencing_token(),
                                .attempt = job.attempt(),
                                .call = received.call,
                                .call_begin = call_begin,
                                .arrival = MonotonicTime::Now()});
    held_[job.lease()] = received.hand_out = &record.hand_outs.back();
    record.last_attempt = std::max(record.last_attempt, job.attempt());
    received_.push_back(std::move(received));
  }

  void Handle() {
    while (true) {
      Received next;
      {
        absl::MutexLock lock(&mutex_, absl::Condition(this, &Lane::HasWork));
        if (is_stopped_) return;
        next = std::move(received_.front());
        received_.pop_front();
      }
      const uint64_t number = std::stoull(next.job.body());
      const bool is_first = next.job.attempt() == 1;
      const bool is_long = is_first && number % 60 == 7;
      if (is_long) stop_.WaitFor(absl::Seconds(BasicLeaseSeconds(is_gentle_)) * 1.5);
      if (takes_over_) stop_.WaitFor(absl::Milliseconds(number * 7 % 10 * 100));
      {
        absl::MutexLock lock(&mutex_);
        --SlotsTaken(next.call);
        next.hand_out->settlement_begin = MonotonicTime::Now();
        long_jobs_ += is_long ? 1 : 0;
      }
      is_first && !is_gentle_ && number % 10 == 0 ? Fail(next.job) : Delete(next.job);
      absl::MutexLock lock(&mutex_);
      held_.erase(next.job.lease());
    }
  }

  void Fail(const basic::v1::Job& job) {
    basic::v1::FailRequest request;
    request.set_lease(job.lease());
    request.set_delay_seconds(0);
    basic::v1::FailResponse response;
    Repeat(&BasicStub::Fail, request, &response);
  }

  void Delete(const basic::v1::Job& job) {
    basic::v1::DeleteRequest request;
    request.set_lease(job.lease());
    request.set_result(absl::StrCat(job.fencing_token()));
    basic::v1::DeleteResponse response;
    if (!Repeat(&BasicStub::Delete, request, &response).ok()) return;
    absl::MutexLock lock(&mutex_);
    // A job that is gone gives OK too, but then a later attempt has arrived.
    undone_.erase(job.body());
  }

  // Empty if the job has none, as when it finished on a full disk.
  std::string ResultOf(const std::string& id) {
    basic::v1::WaitRequest request;
    request.set_id(id);
    request.set_wait_seconds(0);
    basic::v1::WaitResponse response;
    Repeat(&BasicStub::Wait, request, &response);
    return response.result();
  }

  const std::string queue_;
  const uint32_t slots_;
  const bool takes_over_;
  const bool is_gentle_;
  std::vector<std::unique_ptr<BasicStub>> stubs_;
  std::atomic<size_t> next_node_ = 0;
  StopSignal stop_producer_;
  StopSignal stop_;
  std::vector<std::thread> threads_;

  absl::Mutex mutex_;
  bool is_producing_ ABSL_GUARDED_BY(mutex_) = true;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  grpc::ClientContext* reserve_ ABSL_GUARDED_BY(mutex_) = nullptr;
  bool has_responded_ ABSL_GUARDED_BY(mutex_) = false;  // reserve_ has confirmed its takeover
  std::string previous_call_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, BasicHandOut*> held_ ABSL_GUARDED_BY(mutex_);  // by lease
  std::deque<Received> received_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, uint32_t> unsettled_ ABSL_GUARDED_BY(mutex_);  // by call
  std::map<std::string, Record> records_ ABSL_GUARDED_BY(mutex_);   // by name
  std::set<std::string> undone_ ABSL_GUARDED_BY(mutex_);
  uint64_t long_jobs_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<Violation> violations_ ABSL_GUARDED_BY(mutex_);
};

BasicLoad::BasicLoad(std::vector<std::string> addresses, bool is_gentle)
    : addresses_(std::move(addresses)), is_gentle_(is_gentle) {}

BasicLoad::~BasicLoad() = default;

absl::Status BasicLoad::Start() {
  const StopSignal never;
  PatientClient client(addresses_, &never);
  for (const BasicWorkerKind kind : kBasicWorkers) {
    lanes_.push_back(std::make_unique<Lane>(addresses_, kind, is_gentle_));
    v1::UpdateQueueRequest request;
    v1::Queue& queue = *request.mutable_queue();
    queue.set_name(lanes_.back()->queue());
    queue.mutable_default_lease()->set_seconds(BasicLeaseSeconds(is_gentle_));
    queue.mutable_retry_policy()->set_max_attempts(is_gentle_ ? 1 : 1000);
    queue.mutable_retry_policy()->mutable_backoff_min()->set_seconds(0);
    request.mutable_update_mask()->add_paths("*");
    RETURN_IF_ERROR(client.Call(&v1::Holdfast::Stub::UpdateQueue, request).status());
    lanes_.back()->Start();
  }
  return absl::OkStatus();
}

BasicLoad::Result BasicLoad::Finish() {
  Result result;
  for (const auto& lane : lanes_) lane->StopProducing();
  for (const auto& lane : lanes_) lane->Finish(&result);
  for (const auto& lane : lanes_) lane->JudgeTakeovers(&result);
  lanes_.clear();
  return result;
}

}  // namespace holdfast::testing
