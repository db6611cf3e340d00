// Handles jobs until SIGTERM: worker QUEUE

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>
#include <thread>

#include "nodes.h"

namespace {

std::atomic<bool> busy = false;
std::atomic<bool> stopping = false;

// Put your work here. It may block, and an exception fails the job. Its text must be UTF-8.
void Handle(const pb::Job& job) {
  std::cout << "started " << job.id() << std::endl;
  std::this_thread::sleep_for(std::chrono::seconds(std::stoi(job.body())));
  std::cout << "finished " << job.id() << std::endl;
}

// Handles a job and settles it. With `last`, a stopping worker gets no further job.
grpc::Status Run(Nodes& nodes, const pb::Job& job) {
  try {
    Handle(job);
  } catch (const std::exception& error) {
    pb::FailRequest request;
    request.set_lease(job.lease());
    request.set_error(error.what());
    request.set_last(stopping);
    pb::FailResponse response;
    return nodes.Call(&pb::JobQueue::Stub::Fail, request, &response);
  }
  pb::DeleteRequest request;
  request.set_lease(job.lease());
  request.set_last(stopping);
  pb::DeleteResponse response;
  return nodes.Call(&pb::JobQueue::Stub::Delete, request, &response);
}

void Stop(int /*signal*/) {
  stopping = true;
  if (!busy) std::_Exit(0);
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGTERM, Stop);
  Nodes nodes;
  pb::ReserveRequest request;
  request.mutable_queues()->Add(argv + 1, argv + argc);
  const grpc::Status end = nodes.Repeat([&](auto& stub, grpc::ClientContext& context) {
    const auto responses = stub.Reserve(&context, request);
    for (pb::ReserveResponse response; responses->Read(&response);) {
      for (const pb::Job& job : response.jobs()) {
        busy = true;
        const grpc::Status status = Run(nodes, job);
        busy = false;
        if (status.error_code() == grpc::ABORTED) {
          std::cerr << "too late: " << status.error_message() << '\n';
        } else if (!status.ok()) {
          return status;
        }
        if (stopping) return grpc::Status::OK;
      }
    }
    return responses->Finish();
  });
  if (!end.ok()) std::cerr << end.error_message() << '\n';
  return end.ok() ? 0 : 1;
}
