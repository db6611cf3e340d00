#include "tests/cluster/chaos/basic_load.h"

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <set>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "proto/holdfast/basic/v1/basic.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {
namespace {

using BasicStub = basic::v1::JobQueue::Stub;

constexpr size_t kBasicBacklogMax = 50;
constexpr absl::Duration kBasicDoneWithin = absl::Seconds(120);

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
  Lane(const std::vector<std::string>& addresses, uint32_t slots, bool is_gentle)
      : queue_(absl::StrCat("basic-", slots)), slots_(slots), is_gentle_(is_gentle) {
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

 private:
  struct Record {
    std::string id;
    uint32_t last_attempt = 0;
    uint32_t runs = 0;
  };
  struct Received {
    basic::v1::Job job;
    uint64_t call = 0;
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
             !stop_.WaitFor(absl::Milliseconds(50)));
    return status;
  }

  void Produce() {
    for (uint64_t number = 1; !stop_producer_.WaitFor(absl::Milliseconds(200)); ++number) {
      basic::v1::EnqueueRequest request;
      request.set_queue(queue_);
      request.set_body(absl::StrCat(number));
      request.set_dedup_key(request.body());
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
      }
      const auto reader = stubs_[call % stubs_.size()]->Reserve(&context, request);
      for (basic::v1::ReserveResponse response; reader->Read(&response);) {
        for (const basic::v1::Job& job : response.jobs()) Accept({job, call});
      }
      reader->Finish();
      absl::MutexLock lock(&mutex_);
      reserve_ = nullptr;
    }
  }

  void Accept(Received received) {
    const basic::v1::Job& job = received.job;
    absl::MutexLock lock(&mutex_);
    if (++unsettled_[received.call] > slots_) {
      Break("a basic worker gets no job beyond its slots", "it got job " + job.id());
    }
    Record& record = NoteId(job.body(), job.id());
    // An earlier attempt may arrive late, from a node that was paused.
    if (!undone_.contains(job.body()) && job.attempt() > record.last_attempt) {
      Break("a delete is final", "job " + job.id() + " came back");
    }
    if (++record.runs > 1 && is_gentle_) Break("basic jobs run once", "job " + job.id());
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
      {
        absl::MutexLock lock(&mutex_);
        --unsettled_[next.call];
        long_jobs_ += is_long ? 1 : 0;
      }
      is_first && !is_gentle_ && number % 10 == 0 ? Fail(next.job) : Delete(next.job);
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
    basic::v1::DeleteResponse response;
    if (!Repeat(&BasicStub::Delete, request, &response).ok()) return;
    absl::MutexLock lock(&mutex_);
    // A job that is gone gives OK too, but then a later attempt has arrived.
    undone_.erase(job.body());
  }

  const std::string queue_;
  const uint32_t slots_;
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
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
  basic::v1::DeleteResponse response;
  if (OpenBasicStub(addresses_.front())->Delete(&context, {}, &response).error_code() ==
      grpc::UNIMPLEMENTED) {
    return absl::FailedPreconditionError("this version has no basic API");
  }
  const StopSignal never;
  PatientClient client(addresses_, &never);
  for (const uint32_t slots : {1, 2, 4}) {
    lanes_.push_back(std::make_unique<Lane>(addresses_, slots, is_gentle_));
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
  lanes_.clear();
  return result;
}

}  // namespace holdfast::testing
