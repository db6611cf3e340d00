#include "server/frontend/sqs/received_message.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/frontend/sqs/digests.h"
#include "server/frontend/sqs/message_attributes.h"
#include "server/frontend/sqs/names.h"

namespace holdfast::sqs {
namespace {

// The longest name of an attribute, and `.*`.
constexpr size_t kFilterPatternBytesMax = 258;

std::optional<Error> ReadFilterNames(const Field& list, std::vector<std::string>* names) {
  const Field::List items = list.Items();
  if (items.size() > AttributeFilter::kNamesMax) {
    return Error{ErrorCode::kInvalidParameterValue,
                 absl::StrCat(Excerpt(list.key()), " has more than ", AttributeFilter::kNamesMax,
                              " names. Ask for All instead.")};
  }
  for (const Field& item : items) {
    const std::string_view name = item.Text().value_or("");
    if (name.size() <= kFilterPatternBytesMax) names->emplace_back(name);
  }
  return std::nullopt;
}

void WriteSystemAttributes(const Grant& grant, const PayloadView& payload,
                           const Provenance& provenance, const ReceiveContext& context,
                           ResponseWriter* out) {
  bool is_open = false;
  const auto write = [&](std::string_view name, std::string_view value) {
    if (value.empty() || !context.filter->WantsSystem(name)) return;
    if (!std::exchange(is_open, true)) out->BeginMap("Attributes", "Attribute");
    out->Entry(name, value);
  };
  const auto millis = [&](LogTime time) {
    return std::to_string((time + context.wall_shift).micros() / 1000);
  };
  const JobLineage lineage = LineageOf(grant.job, provenance.origin);
  const Envelope& envelope = provenance.envelope;
  const bool is_fifo = IsFifoName(grant.queue);
  // A letter whose target was missing has come back to its origin.
  const bool is_letter = provenance.origin && provenance.origin->queue != grant.queue;
  write("SenderId", envelope.sender.empty() ? context.account : envelope.sender);
  write("SentTimestamp", millis(is_fifo && is_letter ? grant.job.created : lineage.created));
  write("ApproximateFirstReceiveTimestamp", millis(lineage.first_started));
  write("ApproximateReceiveCount", std::to_string(lineage.attempts));
  write("MessageGroupId", payload.group);
  write("AWSTraceHeader", envelope.trace_header);
  if (is_fifo) {
    const std::string_view given =
        envelope.dedup_id.empty() ? payload.dedup_key : envelope.dedup_id;
    write("MessageDeduplicationId",
          is_letter ? context.handles->MessageIdOf(lineage.job) : std::string(given));
    write("SequenceNumber", std::to_string(grant.job.id.value()));
  }
  if (is_letter) {
    write("DeadLetterQueueSourceArn",
          std::string(context.arn_prefix).append(provenance.origin->queue));
  }
  if (is_open) out->End();
}

void WriteOwnAttributes(const AttributeList& attributes, ResponseWriter* out) {
  if (attributes.empty()) return;
  out->Text("MD5OfMessageAttributes", Md5OfAttributes(attributes).view());
  out->BeginMap("MessageAttributes", "MessageAttribute");
  for (const Attribute& attribute : attributes) {
    out->BeginEntry(attribute.name);
    if (HasBaseType(attribute, "Binary")) {
      out->Binary("BinaryValue", attribute.value);
    } else {
      out->Text("StringValue", attribute.value);
    }
    out->Text("DataType", attribute.type);
    out->End();
  }
  out->End();
}

void WriteContents(const PayloadView& payload, const AttributeFilter& filter, ResponseWriter* out) {
  AttributeList attributes;
  std::string_view body = payload.body;
  std::string encoded;
  if (body.empty() || !IsMessageText(body)) {
    absl::Base64Escape({body.data(), body.size()}, &encoded);
    body = encoded;
    attributes.push_back(kBodyEncoding);
  }
  out->Text("MD5OfBody", Md5Of(body).view());
  out->Text("Body", body);
  for (const Attribute& stored : payload.attributes) {
    if (!filter.WantsOwn(stored.name)) continue;
    if (const auto shown = ShownAttributeOf(stored)) InsertByName(*shown, &attributes);
  }
  WriteOwnAttributes(attributes, out);
}

}  // namespace

std::optional<Error> AttributeFilter::Read(const Field& request) {
  auto error = ReadFilterNames(request["AttributeNames"], &system_names_);
  if (!error) error = ReadFilterNames(request["MessageSystemAttributeNames"], &system_names_);
  if (!error) error = ReadFilterNames(request["MessageAttributeNames"], &own_patterns_);
  return error;
}

bool AttributeFilter::WantsSystem(std::string_view name) const {
  return std::ranges::any_of(
      system_names_, [name](std::string_view wanted) { return wanted == "All" || wanted == name; });
}

bool AttributeFilter::WantsOwn(std::string_view name) const {
  return std::ranges::any_of(own_patterns_, [name](std::string_view pattern) {
    // As in SQS, the dot is not part of the prefix: `Hel.*` matches `Hello`.
    if (pattern.ends_with(".*")) return name.starts_with(pattern.substr(0, pattern.size() - 2));
    return pattern == "All" || pattern == "*" || pattern == name;
  });
}

absl::Status WriteReceivedMessage(const Grant& grant, std::string_view payload,
                                  const ReceiveContext& context, ResponseWriter* out) {
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(payload));
  Provenance provenance;
  if (!view.provenance.empty()) {
    ASSIGN_OR_RETURN(provenance, DecodeProvenance(view.provenance));
  }
  const Job& job = grant.job;
  const Receipt receipt = {.lease = {job.id, job.token}, .received = job.started};
  out->BeginItem();
  out->Text("MessageId", context.handles->MessageIdOf(LineageOf(job, provenance.origin).job));
  out->Text("ReceiptHandle", context.handles->HandleOf(receipt, grant.queue));
  WriteContents(view, *context.filter, out);
  if (context.filter->wants_any_system())
    WriteSystemAttributes(grant, view, provenance, context, out);
  out->End();
  return absl::OkStatus();
}

}  // namespace holdfast::sqs
