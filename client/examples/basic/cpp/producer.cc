// Adds a job for each body: producer QUEUE BODY...

#include <iostream>
#include <random>
#include <string>

#include "nodes.h"

int main(int argc, char** argv) {
  const auto queue = Connect();
  std::random_device random;
  for (int i = 2; i < argc; ++i) {
    pb::EnqueueRequest request;
    request.set_queue(argv[1]);
    request.set_body(argv[i]);
    // With this key, a repeat adds no second job.
    for (int part = 0; part < 4; ++part) *request.mutable_dedup_key() += std::to_string(random());
    pb::EnqueueResponse response;
    const grpc::Status status = Call(*queue, &pb::JobQueue::Stub::Enqueue, request, &response);
    if (!status.ok()) {
      std::cerr << status.error_message() << '\n';
      return 1;
    }
    std::cout << "added " << response.id() << std::endl;
  }
}
