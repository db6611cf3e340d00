#include "server/frontend/beanstalk/refusal_log.h"

#include <spdlog/spdlog.h>

#include "absl/strings/str_cat.h"

namespace holdfast::beanstalk {
namespace {

// "", or how many refusals had no line.
std::string Others(uint64_t events) {
  return events > 1 ? absl::StrCat("; ", events - 1, " more since the last such message") : "";
}

}  // namespace

void RefusalLog::Foreign(Flaw flaw, const std::string& peer) {
  const uint64_t events = foreign_.Count();
  if (events == 0) return;
  const std::string protocol = flaw == Flaw::kTls     ? "TLS"
                               : flaw == Flaw::kHttp2 ? "gRPC (HTTP/2)"
                                                      : "HTTP/1";
  const bool has_port = flaw == Flaw::kHttp2 && !grpc_address_.empty();
  spdlog::warn(
      "closed a connection from {} to {}: it speaks {}, and this port is for the beanstalkd "
      "protocol. {}{}",
      peer, address_, protocol,
      has_port ? "gRPC is served on " + grpc_address_ : "This node does not serve " + protocol,
      Others(events));
}

void RefusalLog::TooMany(const std::string& limit, const std::string& peer) {
  const uint64_t events = too_many_.Count();
  if (events == 0) return;
  spdlog::warn("refused a connection from {} to {}: this node serves {}{}", peer, address_, limit,
               Others(events));
}

void RefusalLog::Stalled(std::string_view why, const std::string& peer) {
  const uint64_t events = stalled_.Count();
  if (events == 0) return;
  spdlog::warn("closed a connection from {} to {}: {}{}", peer, address_, why, Others(events));
}

void RefusalLog::Failed(std::string_view why, const std::string& peer) {
  const uint64_t events = failed_.Count();
  if (events == 0) return;
  spdlog::warn("sent INTERNAL_ERROR to {} from {}: {}{}", peer, address_, why, Others(events));
}

bool RefusalLog::LogsBad() { return spdlog::should_log(spdlog::level::debug); }

void RefusalLog::Bad(std::string_view why, const std::string& peer) {
  spdlog::debug("{}: {}", peer, why);
}

}  // namespace holdfast::beanstalk
