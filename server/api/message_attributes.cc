#include "server/api/message_attributes.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

constexpr size_t kPlainKeyBytesMax = 255;
constexpr size_t kTypedNameBytesMax = 256;

Violation ReadPlainJobAttributes(const v1::JobSpec& job, PayloadView* payload) {
  const auto& attributes = job.attributes();
  if (attributes.size() > kAttributesMax) {
    return MakeViolation("attributes", absl::StrCat("has ", attributes.size(), " pairs, more than ",
                                                    kAttributesMax));
  }
  size_t bytes = 0;
  for (const auto& [name, value] : attributes) {
    if (name.empty() || name.size() > kPlainKeyBytesMax) {
      return MakeViolation("attributes",
                           absl::StrCat("has a key of ", name.size(), " bytes, outside of 1..255"));
    }
    bytes += name.size() + value.size();
    payload->attributes.push_back({name, value});
  }
  if (bytes > kAttributeBytesMax) {
    return MakeViolation("attributes",
                         absl::StrCat("has ", bytes, " bytes, more than ", kAttributeBytesMax));
  }
  // A map has no order; equal jobs shall be equal bytes.
  std::sort(payload->attributes.begin(), payload->attributes.end(),
            [](const Attribute& a, const Attribute& b) { return a.name < b.name; });
  return nullptr;
}

Violation AddTypedJobAttribute(const v1::TypedAttribute& typed, PayloadView* payload) {
  if (typed.name().empty()) return MakeViolation("name", "is required");
  if (typed.type().empty()) return MakeViolation("type", "is required");
  if (auto violation = CheckLength("name", typed.name(), kTypedNameBytesMax)) return violation;
  if (auto violation = CheckLength("type", typed.type(), kAttributeTypeBytesMax)) return violation;
  for (const Attribute& earlier : payload->attributes) {
    if (earlier.name == typed.name()) return MakeViolation("name", "is used by another attribute");
  }
  payload->attributes.push_back({typed.name(), typed.value(), typed.type()});
  return nullptr;
}

// Message: Job or JobSpec.
template <class Message>
void DivideJobAttributes(const PayloadView& payload, Message* out) {
  size_t plain_bytes = 0;
  for (const Attribute& each : payload.attributes) {
    if (each.type.empty()) plain_bytes += each.name.size() + each.value.size();
  }
  for (const Attribute& each : payload.attributes) {
    const size_t bytes = each.name.size() + each.value.size();
    const bool becomes_plain = each.type == "String" && each.name.size() <= kPlainKeyBytesMax &&
                               plain_bytes + bytes <= kAttributeBytesMax && IsUtf8(each.value);
    if (becomes_plain) plain_bytes += bytes;
    if (each.type.empty() || becomes_plain) {
      (*out->mutable_attributes())[std::string(each.name)].assign(each.value);
      continue;
    }
    v1::TypedAttribute* const typed = out->add_typed_attributes();
    typed->set_name(std::string(each.name));
    typed->set_type(std::string(each.type));
    typed->set_value(std::string(each.value));
  }
}

}  // namespace

Violation ReadJobAttributes(const v1::JobSpec& job, size_t body_bytes_max, PayloadView* payload) {
  if (Violation violation = ReadPlainJobAttributes(job, payload)) return violation;
  if (job.typed_attributes().empty()) return nullptr;
  const size_t count = job.attributes().size() + static_cast<size_t>(job.typed_attributes_size());
  if (count > kAttributesMax) {
    return MakeViolation("typed_attributes",
                         absl::StrCat("makes ", count, " attributes, more than ", kAttributesMax));
  }
  for (int i = 0; i < job.typed_attributes_size(); ++i) {
    if (Violation violation = AddTypedJobAttribute(job.typed_attributes(i), payload)) {
      violation->field = absl::StrCat("typed_attributes[", i, "].", violation->field);
      return violation;
    }
  }
  const size_t bytes = job.body().size() + TypedBytesOf(*payload);
  if (bytes <= body_bytes_max) return nullptr;
  return MakeViolation(
      "typed_attributes",
      absl::StrCat("has ", bytes, " bytes with the body, more than ", body_bytes_max));
}

Violation ReadJobEnvelope(const v1::JobEnvelope& envelope, std::string* buffer,
                          PayloadView* payload) {
  if (auto violation =
          CheckLength("envelope.trace_header", envelope.trace_header(), kTraceHeaderBytesMax)) {
    return violation;
  }
  if (auto violation = CheckLength("envelope.dedup_id", envelope.dedup_id(), kDedupKeyBytesMax)) {
    return violation;
  }
  *buffer = EncodeProvenance(
      {.envelope = {.trace_header = envelope.trace_header(), .dedup_id = envelope.dedup_id()}});
  payload->provenance = *buffer;
  return nullptr;
}

Violation ReadRestoredJob(const v1::RestoredJob& restored, std::string* buffer, JobSpec* spec,
                          PayloadView* payload) {
  if (restored.key().empty()) return MakeViolation("restored.key", "is required");
  if (auto violation = CheckLength("restored.key", restored.key(), kDedupKeyBytesMax)) {
    return violation;
  }
  Provenance provenance = DecodeProvenance(payload->provenance).value_or(Provenance());
  spec->restore_key = provenance.envelope.restore_key = restored.key();
  for (const v1::WebhookId& id : restored.webhook_ids()) {
    // The cluster's id goes into a header.
    if (provenance.receipts.size() == kPushReceiptsMax || !IsValidQueueName(id.queue()) ||
        id.cluster_id().size() > kReceiptClusterBytesMax ||
        !std::ranges::all_of(id.cluster_id(), absl::ascii_isalnum)) {
      return MakeViolation("restored.webhook_ids",
                           "must be at most 4, each with a queue's name and a cluster's id");
    }
    if (id.recipients().size() % kRecipientBytes != 0 ||
        id.recipients().size() > kRecipientsMax * kRecipientBytes) {
      return MakeViolation("restored.webhook_ids.recipients",
                           "must be at most 100 hashes of 8 bytes");
    }
    provenance.receipts.push_back({.queue = id.queue(),
                                   .identity = {id.cluster_id(), JobId(id.job_id())},
                                   .recipients = id.recipients()});
  }
  *buffer = EncodeProvenance(provenance);
  payload->provenance = *buffer;
  return nullptr;
}

void FillJobAttributes(const PayloadView& payload, v1::Job* out) {
  DivideJobAttributes(payload, out);
}

void FillJobAttributes(const PayloadView& payload, v1::JobSpec* out) {
  DivideJobAttributes(payload, out);
}

void FillJobEnvelope(const Envelope& envelope, v1::JobEnvelope* out) {
  out->set_sender(std::string(envelope.sender));
  out->set_trace_header(std::string(envelope.trace_header));
  out->set_dedup_id(std::string(envelope.dedup_id));
  out->set_restore_key(std::string(envelope.restore_key));
}

}  // namespace holdfast
