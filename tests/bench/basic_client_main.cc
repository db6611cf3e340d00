// basic_client ADDRESSES LOAD JOBS SLOTS: a load on the queue `bench` from generated code, with a
// thread for each slot. With several addresses, the calls take turns, as with the guide's service
// config.
//
//   enqueue  an Enqueue for each job
//   many     an EnqueueMany for each 100 jobs, one at a time
//   work     one Reserve call, and a Delete for each job
//   full     a Reserve and a Delete of the full API for each job

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "proto/holdfast/basic/v1/basic.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast {
namespace {

constexpr size_t kBasicBodyBytes = 100;
constexpr int64_t kBasicBatchJobs = 100;

struct Load {
  std::shared_ptr<grpc::Channel> channel;
  int64_t jobs = 0;
  uint32_t slots = 0;
};

std::shared_ptr<grpc::Channel> ChannelInTurns(const std::string& addresses) {
  grpc::ChannelArguments arguments;
  arguments.SetLoadBalancingPolicyName("round_robin");
  return grpc::CreateCustomChannel("ipv4:" + addresses, grpc::InsecureChannelCredentials(),
                                   arguments);
}

void RunInSlots(const Load& load, const std::function<void()>& one_job) {
  std::atomic<int64_t> left = load.jobs;
  std::vector<std::thread> threads(load.slots);
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      while (left.fetch_sub(1) > 0) one_job();
    });
  }
  for (std::thread& thread : threads) thread.join();
}

void RunEnqueue(const Load& load) {
  const auto stub = basic::v1::JobQueue::NewStub(load.channel);
  basic::v1::EnqueueRequest request;
  request.set_queue("bench");
  request.set_body(std::string(kBasicBodyBytes, 'x'));
  RunInSlots(load, [&] {
    basic::v1::EnqueueResponse response;
    grpc::ClientContext context;
    CHECK(stub->Enqueue(&context, request, &response).ok());
  });
}

void RunMany(const Load& load) {
  const auto stub = basic::v1::JobQueue::NewStub(load.channel);
  for (int64_t left = load.jobs; left > 0; left -= kBasicBatchJobs) {
    basic::v1::EnqueueManyRequest request;
    request.set_queue("bench");
    while (request.jobs_size() < std::min(left, kBasicBatchJobs)) {
      request.add_jobs()->set_body(std::string(kBasicBodyBytes, 'x'));
    }
    basic::v1::EnqueueManyResponse response;
    grpc::ClientContext context;
    CHECK(stub->EnqueueMany(&context, request, &response).ok());
  }
}

void RunFull(const Load& load) {
  const auto stub = v1::Holdfast::NewStub(load.channel);
  RunInSlots(load, [&stub] {
    v1::ReserveRequest reserve;
    reserve.add_queues("bench");
    v1::ReserveResponse reserved;
    grpc::ClientContext reserving;
    CHECK(stub->Reserve(&reserving, reserve, &reserved).ok() && reserved.jobs_size() == 1);
    v1::DeleteRequest request;
    *request.add_leases() = reserved.jobs(0).lease();
    v1::DeleteResponse response;
    grpc::ClientContext deleting;
    CHECK(stub->Delete(&deleting, request, &response).ok() && !response.results(0).has_error());
  });
}

void RunWork(const Load& load) {
  const auto stub = basic::v1::JobQueue::NewStub(load.channel);
  basic::v1::ReserveRequest reserve;
  reserve.add_queues("bench");
  reserve.set_slots(load.slots);
  grpc::ClientContext reserving;
  const auto reader = stub->Reserve(&reserving, reserve);
  absl::Mutex mutex;
  std::deque<std::string> leases;
  // A thread without a job reads the next response.
  RunInSlots(load, [&] {
    basic::v1::DeleteRequest request;
    {
      absl::MutexLock lock(&mutex);
      for (basic::v1::ReserveResponse response; leases.empty();) {
        CHECK(reader->Read(&response));
        for (const basic::v1::Job& job : response.jobs()) leases.push_back(job.lease());
      }
      request.set_lease(std::move(leases.front()));
      leases.pop_front();
    }
    basic::v1::DeleteResponse response;
    grpc::ClientContext deleting;
    CHECK(stub->Delete(&deleting, request, &response).ok());
  });
  reserving.TryCancel();
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  CHECK_EQ(argc, 5);
  const holdfast::Load load = {holdfast::ChannelInTurns(argv[1]), std::stoll(argv[3]),
                               static_cast<uint32_t>(std::stoul(argv[4]))};
  const std::string name = argv[2];
  if (name == "enqueue") {
    holdfast::RunEnqueue(load);
  } else if (name == "many") {
    holdfast::RunMany(load);
  } else if (name == "work") {
    holdfast::RunWork(load);
  } else {
    CHECK(name == "full");
    holdfast::RunFull(load);
  }
  return 0;
}
