#include "server/services/jobs/stream_key.h"

#include <cstddef>
#include <cstdint>

#include "base/coding.h"
#include "server/auth/secret.h"

namespace holdfast {
namespace {

constexpr size_t kStreamSecretBytes = 16;

}  // namespace

std::string NewStreamSecret() {
  return auth::DigestOf(auth::NewSecret()).substr(0, kStreamSecretBytes);
}

StreamDigest DigestOfStreamSecret(std::string_view secret) {
  uint64_t number = 0;
  for (const char byte : auth::DigestOf(secret).substr(0, sizeof(number))) {
    number = number << 8 | static_cast<uint8_t>(byte);
  }
  return StreamDigest(number | uint64_t{1} << 63);
}

std::string StreamKeyOf(std::string secret, const Holder& holder) {
  PutVarint(&secret, holder.node.value());
  PutVarint(&secret, holder.incarnation);
  const EndsHeard heard = holder.hears_all_ends() ? EndsHeard::kAll : EndsHeard::kUnsettled;
  PutFixed8(&secret, static_cast<uint8_t>(holder.has_slots() ? EndsHeard::kSlots : heard));
  return secret;
}

std::optional<Holder> HolderOfStreamKey(std::string_view key) {
  ByteReader in(key);
  std::string_view secret;
  uint64_t node = 0;
  Holder holder;
  uint8_t heard = 0;
  if (!in.Skip(kStreamSecretBytes, &secret) || !in.Varint(&node) ||
      !in.Varint(&holder.incarnation) || !in.Fixed8(&heard) || !in.Done() ||
      heard > static_cast<uint8_t>(EndsHeard::kSlots)) {
    return std::nullopt;
  }
  holder.node = NodeId(node);
  const uint64_t digest = DigestOfStreamSecret(secret).value();
  const bool has_slots = heard == static_cast<uint8_t>(EndsHeard::kSlots);
  holder.n = has_slots ? Holder::NumberWithSlots(digest) : Holder::ReportableNumber(digest);
  if (heard != static_cast<uint8_t>(EndsHeard::kUnsettled)) holder.HearAllEnds();
  if (has_slots) holder.GiveSlots();
  if (holder.none() || !holder.outlives_node()) return std::nullopt;
  return holder;
}

}  // namespace holdfast
