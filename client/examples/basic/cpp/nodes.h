// Connects to Holdfast's nodes. gRPC sends each call to a healthy one.

#ifndef HOLDFAST_CLIENT_EXAMPLES_BASIC_CPP_NODES_H_
#define HOLDFAST_CLIENT_EXAMPLES_BASIC_CPP_NODES_H_

#include <arpa/inet.h>
#include <grpcpp/grpcpp.h>
#include <netdb.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>

#include "basic.grpc.pb.h"

namespace pb = holdfast::basic::v1;

inline constexpr char kServiceConfig[] = R"({
  "loadBalancingConfig": [{"round_robin": {}}], "healthCheckConfig": {"serviceName": ""},
  "methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.2s",
    "maxBackoff": "1s", "backoffMultiplier": 2, "retryableStatusCodes": ["UNAVAILABLE"]}}]})";

inline std::string Setting(const char* name, const char* fallback = "") {
  const char* value = std::getenv(name);
  return value ? value : fallback;
}

// gRPC takes a list only as IP addresses. A node that is down may have none.
inline std::string Resolve(const std::string& nodes) {
  std::string target;
  std::istringstream list(nodes);
  for (std::string host, port; std::getline(list, host, ':') && std::getline(list, port, ',');) {
    if (const hostent* found = gethostbyname(host.c_str())) {
      const std::string ip = inet_ntoa(*reinterpret_cast<in_addr*>(found->h_addr));
      target += (target.empty() ? "ipv4:" : ",") + ip + ":" + port;
    }
  }
  if (target.empty()) throw std::runtime_error("none of these names has an address: " + nodes);
  return target;
}

// All threads can share the result.
inline std::unique_ptr<pb::JobQueue::Stub> Connect() {
  grpc::ChannelArguments options;
  options.SetServiceConfigJSON(kServiceConfig);
  options.SetMaxReceiveMessageSize(-1);
  options.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 5000);
  // Without these two, a worker would wait at a frozen node forever.
  options.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  options.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  std::string target = Setting("QUEUE_NODES", "127.0.0.1:7400");
  if (target.find(',') != std::string::npos) {
    target = Resolve(target);
    options.SetString(GRPC_ARG_DEFAULT_AUTHORITY, "localhost");  // Every node's certificate has it.
  }
  auto security = grpc::InsecureChannelCredentials();
  if (const std::string ca = Setting("QUEUE_CA"); !ca.empty()) {
    grpc::SslCredentialsOptions tls;
    std::getline(std::ifstream(ca), tls.pem_root_certs, '\0');
    security = grpc::SslCredentials(tls);
  }
  return pb::JobQueue::NewStub(grpc::CreateCustomChannel(target, security, options));
}

inline void AddToken(grpc::ClientContext& context) {
  static const std::string token = Setting("QUEUE_TOKEN");
  if (!token.empty()) context.AddMetadata("authorization", "Bearer " + token);
}

// A proxy can send these codes too, but only Holdfast adds details.
inline bool IsFinal(const grpc::Status& status) {
  const grpc::StatusCode code = status.error_code();
  return !status.error_details().empty() &&
         (code == grpc::ABORTED || code == grpc::INVALID_ARGUMENT || code == grpc::NOT_FOUND ||
          code == grpc::PERMISSION_DENIED || code == grpc::UNAUTHENTICATED);
}

inline void PauseAfter(const grpc::Status& status) {
  std::cerr << "trying again after " + status.error_message() + "\n";
  std::this_thread::sleep_for(std::chrono::seconds(1));
}

// Repeats Enqueue, Delete or Fail until it succeeds or its error is final. gRPC's own retries cover
// only a short fault.
grpc::Status Call(pb::JobQueue::Stub& queue, auto method, const auto& request, auto* response) {
  while (true) {
    grpc::ClientContext context;
    AddToken(context);
    context.set_deadline(gpr_time_from_seconds(15, GPR_TIMESPAN));
    const grpc::Status status = (queue.*method)(&context, request, response);
    if (status.ok() || IsFinal(status)) return status;
    PauseAfter(status);
  }
}

#endif  // HOLDFAST_CLIENT_EXAMPLES_BASIC_CPP_NODES_H_
