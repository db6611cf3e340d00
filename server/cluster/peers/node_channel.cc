#include "server/cluster/peers/node_channel.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include "base/spare_poller.h"
#include "base/status_macros.h"

namespace holdfast {

std::shared_ptr<grpc::Channel> MakeNodeChannel(const std::string& address,
                                               const std::string& target,
                                               const SecureDialer* dialer) {
  KeepGrpcCallbackThreads();  // a callback or a loop may release the last channel
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  // A new channel must not inherit the reconnect backoff of another one.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Also how long bytes may go without acknowledgement (TCP_USER_TIMEOUT).
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 6'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 2'000);
  // A proxy on the way may go by the name.
  if (!target.empty()) arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, address);
  const std::string& where = target.empty() ? address : target;
  if (dialer != nullptr) return dialer->Dial(where, &arguments);
  return grpc::CreateCustomChannel(where, grpc::InsecureChannelCredentials(), arguments);
}

absl::StatusOr<std::shared_ptr<grpc::Channel>> NodeLine::Channel() {
  std::string target;
  if (names_ != nullptr) {
    ASSIGN_OR_RETURN(target, names_->FindNow(address_));
  }
  const SecureDialer* const dialer = names_ == nullptr ? nullptr : names_->dialer();
  const uint64_t generation = dialer == nullptr ? 0 : dialer->generation();
  if (channel_ == nullptr || target != target_ || generation != generation_) {
    channel_ = MakeNodeChannel(address_, target, dialer);
    generation_ = generation;
    target_ = target;
  }
  return channel_;
}

void NodeLine::Ended(const grpc::Status& status) {
  const bool is_unreached = status.error_code() == grpc::StatusCode::UNAVAILABLE ||
                            status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
  if (is_unreached && names_ != nullptr && !target_.empty()) names_->Failed(address_, target_);
}

}  // namespace holdfast
