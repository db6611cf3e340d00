// basic_client ADDRESS basic|full JOBS SLOTS: deletes that many ready jobs of the queue `bench`
// with generated code, on one connection, and with a thread for each slot.
//
//   basic  one Reserve call of the basic API, and a Delete for each job
//   full   a Reserve and a Delete of the full API for each job

#include <grpcpp/grpcpp.h>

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

struct Load {
  std::shared_ptr<grpc::Channel> channel;
  int64_t jobs = 0;
  uint32_t slots = 0;
};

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

void RunBasic(const Load& load) {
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
  const holdfast::Load load = {grpc::CreateChannel(argv[1], grpc::InsecureChannelCredentials()),
                               std::stoll(argv[3]), static_cast<uint32_t>(std::stoul(argv[4]))};
  std::string(argv[2]) == "basic" ? holdfast::RunBasic(load) : holdfast::RunFull(load);
  return 0;
}
