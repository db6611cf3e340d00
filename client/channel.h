// A channel as every client of ours opens it.
//
// A node that falls silent (its machine is gone, its process is stopped, a router has forgotten the
// connection) is noticed within 10 s by default, also while nothing is being asked. No proxy of the
// environment is used.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_CHANNEL_H_
#define HOLDFAST_CLIENT_CHANNEL_H_

#include <memory>
#include <string>

#include "absl/time/time.h"
#include "client/credentials.h"
#include "grpcpp/grpcpp.h"

namespace holdfast {

struct ChannelOptions {
  // Of a message, sent or received. -1: no limit.
  int message_bytes_max = 128 << 20;
  // Whether it may share its connection with other channels to the same target.
  enum class Connection : uint8_t { kShared, kOwn } connection = Connection::kShared;
  // Every call on the channel carries the token. If CheckCredentials fails, so does every call.
  ClientCredentials credentials = {};
  // The connection is closed if a ping gets no answer within this time.
  absl::Duration ping_timeout = absl::Seconds(4);
  // Every call on the channel accepts these guards: ClientWarnings::AcceptHeader. Empty: none.
  std::string accept_header = {};
};

// `target`: see GrpcTarget in endpoint_list.h. Connects when it is first used.
std::shared_ptr<grpc::Channel> OpenChannel(const std::string& target,
                                           const ChannelOptions& options);

// Waits until a call on the channel would be sent or would fail at once; false if that is open
// after `timeout`. Begins to connect if need be.
bool AwaitDecided(grpc::Channel* channel, absl::Duration timeout);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_CHANNEL_H_
