#include "server/engine/codec/payload_codec.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "queue/model/command.h"

namespace holdfast {
namespace {

constexpr uint8_t kPayloadVersion = 1;
// Version 2 has flags for the parts that follow the dedup key.
constexpr uint8_t kPayloadHasGroup = 1;
constexpr uint8_t kPayloadHasProvenance = 2;
constexpr uint8_t kPayloadHasTypes = 4;

size_t VarintSize(uint64_t v) {
  const int bits = 64 - std::countl_zero(v | 1);
  return static_cast<size_t>((bits + 6) / 7);
}
size_t BytesSize(std::string_view bytes) { return VarintSize(bytes.size()) + bytes.size(); }

absl::Status Malformed(std::string_view bytes, const std::string& what) {
  return absl::DataLossError("payload of " + std::to_string(bytes.size()) + " bytes: " + what);
}

absl::Status TooBig(const std::string& what, size_t is, size_t bound) {
  return absl::InvalidArgumentError(what + " is " + std::to_string(is) + ", at most " +
                                    std::to_string(bound) + " are allowed");
}

// The names that W3C's trace context, B3, Jaeger, X-Ray, Datadog and Sentry propagate.
bool IsTraceAttribute(const Attribute& attribute) {
  constexpr std::string_view kNames[] = {"traceparent",   "tracestate",      "baggage",     "b3",
                                         "uber-trace-id", "X-Amzn-Trace-Id", "sentry-trace"};
  return std::ranges::count(kNames, attribute.name) > 0 || attribute.name.starts_with("x-b3-") ||
         attribute.name.starts_with("x-datadog-");
}

uint8_t FlagsOfPayload(const PayloadView& payload) {
  return static_cast<uint8_t>((payload.group.empty() ? 0 : kPayloadHasGroup) |
                              (payload.provenance.empty() ? 0 : kPayloadHasProvenance) |
                              (TypedBytesOf(payload) == 0 ? 0 : kPayloadHasTypes));
}

bool ReadAttributeTypes(ByteReader* in, PayloadView* payload) {
  return std::all_of(payload->attributes.begin(), payload->attributes.end(),
                     [in](Attribute& attribute) { return in->Bytes(&attribute.type); });
}

bool ReadFlaggedParts(ByteReader* in, PayloadView* payload) {
  uint8_t flags = 0;
  return in->Fixed8(&flags) && flags != 0 &&
         ((flags & kPayloadHasGroup) == 0 || in->Bytes(&payload->group)) &&
         ((flags & kPayloadHasProvenance) == 0 || in->Bytes(&payload->provenance)) &&
         ((flags & kPayloadHasTypes) == 0 || ReadAttributeTypes(in, payload)) &&
         flags == FlagsOfPayload(*payload);
}

}  // namespace

absl::Status CheckPayload(const PayloadView& payload) {
  if (payload.attributes.size() > kAttributesMax) {
    return TooBig("number of attributes", payload.attributes.size(), kAttributesMax);
  }
  size_t attribute_bytes = 0;
  size_t body_bytes = payload.body.size();
  for (const auto& [name, value, type] : payload.attributes) {
    if (type.size() > kAttributeTypeBytesMax) {
      return TooBig("number of bytes of an attribute's type", type.size(), kAttributeTypeBytesMax);
    }
    (type.empty() ? attribute_bytes : body_bytes) += name.size() + value.size() + type.size();
  }
  if (attribute_bytes > kAttributeBytesMax) {
    return TooBig("number of bytes of all attributes", attribute_bytes, kAttributeBytesMax);
  }
  if (payload.dedup_key.size() > kDedupKeyBytesMax) {
    return TooBig("number of bytes of the dedup key", payload.dedup_key.size(), kDedupKeyBytesMax);
  }
  if (payload.group.size() > kGroupNameBytesMax) {
    return TooBig("number of bytes of the group", payload.group.size(), kGroupNameBytesMax);
  }
  if (body_bytes > kBodyBytesMax) {
    return TooBig("number of bytes of the body", body_bytes, kBodyBytesMax);
  }
  if (!payload.provenance.empty() && !DecodeProvenance(payload.provenance).ok()) {
    return absl::InvalidArgumentError("the provenance is malformed");
  }
  return absl::OkStatus();
}

size_t PayloadSize(const PayloadView& payload) {
  size_t size = 1 + VarintSize(payload.attributes.size()) + BytesSize(payload.dedup_key) +
                payload.body.size();
  for (const Attribute& attribute : payload.attributes) {
    size += BytesSize(attribute.name) + BytesSize(attribute.value);
  }
  const uint8_t flags = FlagsOfPayload(payload);
  if (flags == 0) return size;
  if ((flags & kPayloadHasTypes) != 0) {
    for (const Attribute& attribute : payload.attributes) size += BytesSize(attribute.type);
  }
  if (!payload.group.empty()) size += BytesSize(payload.group);
  if (!payload.provenance.empty()) size += BytesSize(payload.provenance);
  return size + 1;
}

void AppendPayload(std::string* out, const PayloadView& payload) {
  const uint8_t flags = FlagsOfPayload(payload);
  // Most jobs have only a body.
  if (flags == 0 && payload.attributes.empty() && payload.dedup_key.empty()) {
    static constexpr char kHead[] = {kPayloadVersion, 0, 0};
    CHECK_LE(payload.body.size(), kBodyBytesMax);
    out->append(kHead, sizeof(kHead)).append(payload.body);
    return;
  }
  CHECK(CheckPayload(payload).ok());
  PutFixed8(out, flags == 0 ? kPayloadVersion : kPayloadVersion2);
  PutVarint(out, payload.attributes.size());
  for (const Attribute& attribute : payload.attributes) {
    PutBytes(out, attribute.name);
    PutBytes(out, attribute.value);
  }
  PutBytes(out, payload.dedup_key);
  if (flags != 0) {
    PutFixed8(out, flags);
    if (!payload.group.empty()) PutBytes(out, payload.group);
    if (!payload.provenance.empty()) PutBytes(out, payload.provenance);
    if ((flags & kPayloadHasTypes) != 0) {
      for (const Attribute& attribute : payload.attributes) PutBytes(out, attribute.type);
    }
  }
  out->append(payload.body);
}

absl::StatusOr<PayloadView> DecodePayload(std::string_view bytes) {
  ByteReader in(bytes);
  uint8_t version = 0;
  if (!in.Fixed8(&version)) return Malformed(bytes, "empty");
  if (version != kPayloadVersion && version != kPayloadVersion2) {
    return Malformed(bytes, "version " + std::to_string(version) + " is not known");
  }
  uint64_t attributes = 0;
  if (!in.Varint(&attributes) || attributes > kAttributesMax) {
    return Malformed(bytes, "bad number of attributes");
  }
  PayloadView payload;
  for (uint64_t i = 0; i < attributes; ++i) {
    Attribute attribute;
    if (!in.Bytes(&attribute.name) || !in.Bytes(&attribute.value)) {
      return Malformed(bytes, "attribute " + std::to_string(i) + " is cut");
    }
    payload.attributes.push_back(attribute);
  }
  if (!in.Bytes(&payload.dedup_key)) return Malformed(bytes, "dedup key is cut");
  if (version == kPayloadVersion2 && !ReadFlaggedParts(&in, &payload)) {
    return Malformed(bytes, "bad group, provenance or types");
  }
  CHECK(in.Skip(in.remaining(), &payload.body));
  if (absl::Status status = CheckPayload(payload); !status.ok()) {
    return Malformed(bytes, std::string(status.message()));
  }
  return payload;
}

bool IsTypedPayload(std::string_view bytes) {
  if (!bytes.starts_with(static_cast<char>(kPayloadVersion2))) return false;
  const absl::StatusOr<PayloadView> payload = DecodePayload(bytes);
  return payload.ok() && FlagsOfPayload(*payload) != kPayloadHasGroup;
}

uint64_t PayloadDigest(std::string_view bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

uint64_t ContentDigest(std::string_view bytes) {
  if (bytes.size() >= 2 && bytes[0] == kPayloadVersion && bytes[1] == 0) return 0;  // no attributes
  absl::StatusOr<PayloadView> payload = DecodePayload(bytes);
  if (!payload.ok()) return 0;
  auto& attributes = payload->attributes;
  auto* const end = std::remove_if(attributes.begin(), attributes.end(), IsTraceAttribute);
  if (end == attributes.end() && payload->provenance.empty()) return 0;
  attributes.erase(end, attributes.end());
  payload->provenance = {};
  std::string content;
  AppendPayload(&content, *payload);
  return PayloadDigest(content);
}

}  // namespace holdfast
