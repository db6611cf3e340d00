// The connections to one other node: one for control, one for append and forward together, one for
// snapshots.
//
// A stream gets a new connection, unless the other stream of its pair has one that still works.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_REPLICATION_TRANSPORT_CHANNELS_H_
#define HOLDFAST_REPLICATION_TRANSPORT_CHANNELS_H_

#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "replication/transport/client_stream.h"
#include "replication/transport/peer_transport.h"
#include "replication/transport/stream_kind.h"

namespace holdfast {

class Channels {
 public:
  Channels(const TransportOptions* options, NodeId node) : options_(options), node_(node) {}

  // To `target`, where the name in `address` leads.
  std::shared_ptr<ClientStream> Open(StreamKind kind, const std::string& address,
                                     const std::string& target,
                                     const std::shared_ptr<ClientStream::Listener>& listener);

 private:
  std::shared_ptr<ClientConnection> Dial(const std::string& address,
                                         const std::string& target) const;

  const TransportOptions* const options_;
  const NodeId node_;

  absl::Mutex mutex_;
  std::weak_ptr<ClientConnection> bulk_ ABSL_GUARDED_BY(mutex_);  // append and forward
  std::string bulk_target_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_TRANSPORT_CHANNELS_H_
