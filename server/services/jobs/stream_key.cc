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
  PutFixed8(&secret, holder.hears_all_ends() ? 1 : 0);
  return secret;
}

std::optional<Holder> HolderOfStreamKey(std::string_view key) {
  ByteReader in(key);
  std::string_view secret;
  uint64_t node = 0;
  Holder holder;
  uint8_t hears_all_ends = 0;
  if (!in.Skip(kStreamSecretBytes, &secret) || !in.Varint(&node) ||
      !in.Varint(&holder.incarnation) || !in.Fixed8(&hears_all_ends) || !in.Done()) {
    return std::nullopt;
  }
  holder.node = NodeId(node);
  holder.n = Holder::ReportableNumber(DigestOfStreamSecret(secret).value());
  if (hears_all_ends != 0) holder.HearAllEnds();
  if (holder.none() || !holder.is_reportable()) return std::nullopt;
  return holder;
}

}  // namespace holdfast
