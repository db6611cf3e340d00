// The message PeerFrame of proto/holdfast/peer/v1, without copying bodies.
//
// The only place where PeerFrame.records is written and read by hand. Thread-safety: functions
// without state.

#ifndef HOLDFAST_REPLICATION_TRANSPORT_PEER_FRAME_H_
#define HOLDFAST_REPLICATION_TRANSPORT_PEER_FRAME_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "replication/transport/record.h"

namespace holdfast {

// A PeerFrame with `frame` as its records. It shares the ranges' owners.
OutFrame ToPeerFrame(OutFrame frame);
// The same bytes, copied.
std::string EncodePeerFrame(const OutFrame& frame);

// INVALID_ARGUMENT if it is no PeerFrame.
absl::Status ParseGreeting(std::string_view bytes, peer::v1::PeerFrame* frame);
// A part of `bytes`. INVALID_ARGUMENT if they are not a PeerFrame with records and nothing else.
absl::StatusOr<std::string_view> RecordsOfPeerFrame(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_TRANSPORT_PEER_FRAME_H_
