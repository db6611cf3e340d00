#include "server/cluster/peers/early_server.h"

#include <memory>
#include <string>

#include "base/status_macros.h"
#include "server/api/failure.h"

namespace holdfast {

EarlyServer::EarlyServer(const std::string& why_not, TlsAcceptor* tls)
    : table_({.unknown_method = FailureOf(absl::UnavailableError(why_not)).ToGrpc()}),
      server_({.table = &table_, .loops = {&loop_}, .tls = tls}) {}

EarlyServer::~EarlyServer() { Stop(absl::ZeroDuration()); }

absl::StatusOr<std::unique_ptr<EarlyServer>> EarlyServer::Start(const std::string& address,
                                                                const rpc::Service* service,
                                                                const std::string& why_not,
                                                                TlsAcceptor* tls,
                                                                const rpc::Service* second) {
  std::unique_ptr<EarlyServer> early(new EarlyServer(why_not, tls));
  early->table_.Add(service);
  if (second != nullptr) early->table_.Add(second);
  early->table_.Add(&early->health_);
  ASSIGN_OR_RETURN(early->listener_, GrpcListener::Open(address, &early->connections_));
  early->listener_->Start(&early->server_);
  return early;
}

void EarlyServer::Stop(absl::Duration limit) {
  if (listener_ != nullptr) listener_->Stop();
  health_.Advance(rpc::HealthService::Stage::kStopped);
  server_.Stop(MonotonicTime::Now() + limit);
}

}  // namespace holdfast
