#include "tests/fuzz/seen_values.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace holdfast::testing {
namespace {

namespace pb = google::protobuf;

constexpr size_t kTextBytesMax = 300;
constexpr size_t kMessageBytesMax = 64 << 10;
constexpr int kElementsMax = 20;  // of a repeated field

// Calls `visit(part)` for each submessage.
template <class Visit>
void VisitParts(const pb::Message& message, const pb::FieldDescriptor* field, Visit visit) {
  const pb::Reflection* const reflection = message.GetReflection();
  if (!field->is_repeated()) return visit(reflection->GetMessage(message, field));
  const int size = std::min(reflection->FieldSize(message, field), kElementsMax);
  for (int i = 0; i < size; ++i) visit(reflection->GetRepeatedMessage(message, field, i));
}

std::vector<const pb::FieldDescriptor*> SetFields(const pb::Message& message) {
  std::vector<const pb::FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  return fields;
}

}  // namespace

std::string SeenValues::Topic(const pb::FieldDescriptor* field) {
  std::string topic = field->name();
  if (topic == "previous_call") return "call";
  if (topic == "id" && field->file()->package() == "holdfast.basic.v1") return "job_id";
  if (topic == "id") {
    return absl::StrCat(absl::AsciiStrToLower(field->containing_type()->name()), "_id");
  }
  if (topic == "name" || topic == "prefix") {
    const std::string& message = field->containing_type()->name();
    if (absl::StrContains(message, "Batch")) return "batch";
    return message == "JobGroup" || message == "ListGroupsRequest" ? "group" : "queue";
  }
  if (topic == "dead_letter_queue") return "queue";
  if (absl::StartsWith(topic, "next_")) topic.erase(0, 5);
  if (field->is_repeated() && absl::EndsWith(topic, "s")) topic.pop_back();
  return topic;
}

void SeenValues::Keep(const pb::Message& message) {
  std::string bytes = message.SerializeAsString();
  if (bytes.size() > kMessageBytesMax) return;
  messages_[message.GetDescriptor()->full_name()].Add(std::move(bytes));
}

void SeenValues::Learn(const pb::Message& message) {
  const pb::Reflection* const reflection = message.GetReflection();
  for (const pb::FieldDescriptor* field : SetFields(message)) {
    if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_MESSAGE) {
      VisitParts(message, field, [&](const pb::Message& part) ABSL_NO_THREAD_SAFETY_ANALYSIS {
        Keep(part);
        Learn(part);
      });
    } else if (field->is_repeated()) {
      continue;
    } else if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_UINT64) {
      numbers_[Topic(field)].Add(reflection->GetUInt64(message, field));
    } else if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_UINT32) {
      numbers_[Topic(field)].Add(reflection->GetUInt32(message, field));
    } else if (field->type() == pb::FieldDescriptor::TYPE_STRING) {
      std::string text = reflection->GetString(message, field);
      if (text.size() <= kTextBytesMax) texts_[Topic(field)].Add(std::move(text));
    }
  }
}

void SeenValues::AddText(const std::string& topic, std::string text) {
  const absl::MutexLock lock(&mutex_);
  texts_[topic].Add(std::move(text));
}

void SeenValues::LearnAnswer(const pb::Message& answer) {
  const absl::MutexLock lock(&mutex_);
  Learn(answer);
}

void SeenValues::LearnRequest(const pb::Message& request) {
  const pb::FieldDescriptor* const id = request.GetDescriptor()->FindFieldByName("request_id");
  if (id != nullptr && request.GetReflection()->HasField(request, id)) {
    const absl::MutexLock lock(&mutex_);
    Keep(request);
    texts_[Topic(id)].Add(request.GetReflection()->GetString(request, id));
  }
  for (const pb::FieldDescriptor* field : SetFields(request)) {
    if (field->cpp_type() != pb::FieldDescriptor::CPPTYPE_MESSAGE) continue;
    VisitParts(request, field, [&](const pb::Message& part) { LearnRequest(part); });
  }
}

std::optional<uint64_t> SeenValues::Number(const std::string& topic, Prng* prng) const {
  const absl::MutexLock lock(&mutex_);
  const auto found = numbers_.find(topic);
  if (found == numbers_.end()) return std::nullopt;
  return *found->second.Choose(prng);
}

std::optional<std::string> SeenValues::Text(const std::string& topic, Prng* prng) const {
  const absl::MutexLock lock(&mutex_);
  const auto found = texts_.find(topic);
  if (found == texts_.end()) return std::nullopt;
  return *found->second.Choose(prng);
}

bool SeenValues::Fill(pb::Message* message, Prng* prng) const {
  const absl::MutexLock lock(&mutex_);
  const auto found = messages_.find(message->GetDescriptor()->full_name());
  // Parsing fails for a request whose text was not UTF-8.
  return found != messages_.end() && message->ParseFromString(*found->second.Choose(prng));
}

}  // namespace holdfast::testing
