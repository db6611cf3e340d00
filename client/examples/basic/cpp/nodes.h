#ifndef HOLDFAST_CLIENT_EXAMPLES_BASIC_CPP_NODES_H_
#define HOLDFAST_CLIENT_EXAMPLES_BASIC_CPP_NODES_H_

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "basic.grpc.pb.h"

namespace pb = holdfast::basic::v1;

// Connects to Holdfast's nodes, and moves to the next one after an error. Not thread-safe.
class Nodes {
 public:
  Nodes() {
    auto security = grpc::InsecureChannelCredentials();
    if (const char* ca = std::getenv("QUEUE_CA")) {
      grpc::SslCredentialsOptions tls;
      std::getline(std::ifstream(ca), tls.pem_root_certs, '\0');
      security = grpc::SslCredentials(tls);
    }
    // Without these, a worker would wait at a frozen node forever.
    grpc::ChannelArguments options;
    options.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
    options.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
    const char* list = std::getenv("QUEUE_NODES");
    std::istringstream addresses(list ? list : "127.0.0.1:7400");
    for (std::string address; std::getline(addresses, address, ',');) {
      stubs_.push_back(pb::JobQueue::NewStub(CreateCustomChannel(address, security, options)));
    }
  }

  // Runs call(stub, context) at one node after another, until it succeeds or Holdfast rejects it.
  grpc::Status Repeat(auto call) {
    while (true) {
      grpc::ClientContext context;
      if (const char* token = std::getenv("QUEUE_TOKEN")) {
        context.AddMetadata("authorization", std::string("Bearer ") + token);
      }
      const grpc::Status status = call(*stubs_.front(), context);
      const grpc::StatusCode code = status.error_code();
      const bool rejected = code == grpc::ABORTED || code == grpc::INVALID_ARGUMENT ||
                            code == grpc::NOT_FOUND || code == grpc::PERMISSION_DENIED ||
                            code == grpc::UNAUTHENTICATED;
      // A proxy can send these codes too, but only Holdfast adds details.
      if (status.ok() || (rejected && !status.error_details().empty())) return status;
      std::cerr << "trying the next node after " << code << ": " << status.error_message() << '\n';
      std::ranges::rotate(stubs_, stubs_.begin() + 1);
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
  }

  // Repeats Enqueue, Delete or Fail until Holdfast responds.
  grpc::Status Call(auto method, const auto& request, auto* response) {
    return Repeat([&](pb::JobQueue::Stub& stub, grpc::ClientContext& context) {
      context.set_deadline(gpr_time_from_seconds(15, GPR_TIMESPAN));
      return (stub.*method)(&context, request, response);
    });
  }

 private:
  std::vector<std::unique_ptr<pb::JobQueue::Stub>> stubs_;
};

#endif  // HOLDFAST_CLIENT_EXAMPLES_BASIC_CPP_NODES_H_
