// The secret with which a worker reports the leases of a Work stream (ReportLeases), or takes over
// from its previous call of the basic API.
//
// The stream's node may be dead by then. So the holder's number comes from the secret's digest, and
// any node can derive the holder from the key. A holder, which operators can see, reveals no key.
//
//   key: 16 random bytes | varint node | varint incarnation | u8 EndsHeard
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_STREAM_KEY_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_STREAM_KEY_H_

#include <optional>
#include <string>
#include <string_view>

#include "server/engine/engine.h"

namespace holdfast {

std::string NewStreamSecret();
// Never 0.
StreamDigest DigestOfStreamSecret(std::string_view secret);
// REQUIRES: `holder` was opened with the secret's digest.
std::string StreamKeyOf(std::string secret, const Holder& holder);
// nullopt: the bytes are no key. The holder either is_reportable() or has_slots(), and each API
// must accept only its own kind.
std::optional<Holder> HolderOfStreamKey(std::string_view key);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_STREAM_KEY_H_
