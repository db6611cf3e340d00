#include "replication/transport/channels.h"

#include "replication/transport/record.h"

namespace holdfast {

std::shared_ptr<ClientConnection> Channels::Dial(const std::string& address,
                                                 const std::string& target) const {
  return options_->dialer->Dial({.target = target,
                                 .authority = address,
                                 .node = node_,
                                 .message_bytes_max = kFrameBytesMax,
                                 .keepalive_time_micros = options_->keepalive_time_micros,
                                 .keepalive_timeout_micros = options_->keepalive_timeout_micros});
}

std::shared_ptr<ClientStream> Channels::Open(
    StreamKind kind, const std::string& address, const std::string& target,
    const std::shared_ptr<ClientStream::Listener>& listener) {
  if (kind != StreamKind::kAppend && kind != StreamKind::kForward) {
    return Dial(address, target)->Open(MethodOf(kind), listener);
  }
  absl::MutexLock lock(&mutex_);
  std::shared_ptr<ClientConnection> connection = bulk_.lock();
  if (connection != nullptr && bulk_target_ == target) {
    if (auto stream = connection->Open(MethodOf(kind), listener)) return stream;
  }
  bulk_ = connection = Dial(address, target);
  bulk_target_ = target;
  return connection->Open(MethodOf(kind), listener);
}

}  // namespace holdfast
