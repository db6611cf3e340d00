#include "server/engine/codec/inherited_ttl.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace holdfast {
namespace {

bool MarksInheritedTtl(std::string_view provenance) {
  return !provenance.empty() && (static_cast<uint8_t>(provenance[0]) & kProvenanceInheritsTtl) != 0;
}

bool IsKeyOfRestoredJob(std::string_view key) {
  return key.starts_with(kRestoreKeyPrefix) && std::ranges::count(key, ':') == 2 &&
         key.find_last_not_of("0123456789") == key.rfind(':');
}

}  // namespace

void MarkInheritedTtl(std::string* provenance) {
  if (provenance->empty()) provenance->resize(1);
  char& parts = provenance->front();
  parts = static_cast<char>(static_cast<uint8_t>(parts) | kProvenanceInheritsTtl);
}

bool HasInheritedTtlMark(std::string_view payload) {
  if (!payload.starts_with(static_cast<char>(kPayloadVersion2))) return false;
  const absl::StatusOr<PayloadView> view = DecodePayload(payload);
  return view.ok() && MarksInheritedTtl(view->provenance);
}

std::string_view RestoreKeyOf(const PayloadView& payload) {
  const std::string_view key =
      DecodeProvenance(payload.provenance).value_or(Provenance()).envelope.restore_key;
  return key.empty() ? payload.dedup_key : key;
}

bool MayHaveInheritedTtl(const PayloadView& payload) {
  return MarksInheritedTtl(payload.provenance) || IsKeyOfRestoredJob(RestoreKeyOf(payload));
}

}  // namespace holdfast
