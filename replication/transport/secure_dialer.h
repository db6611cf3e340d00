// Opens channels to other nodes with mutual TLS. server/net/tls implements it.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_REPLICATION_TRANSPORT_SECURE_DIALER_H_
#define HOLDFAST_REPLICATION_TRANSPORT_SECURE_DIALER_H_

#include <cstdint>
#include <memory>
#include <string>

namespace grpc {
class Channel;
class ChannelArguments;
}  // namespace grpc

namespace holdfast {

class SecureDialer {
 public:
  virtual ~SecureDialer() = default;

  // The channel connects only if the certificate at `target` names a node of this cluster.
  virtual std::shared_ptr<grpc::Channel> Dial(const std::string& target,
                                              grpc::ChannelArguments* arguments) const = 0;
  // Rises when the certificates change. A channel keeps those with which it was opened.
  virtual uint64_t generation() const = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_TRANSPORT_SECURE_DIALER_H_
