#include "cli/apply/file_keys.h"

#include <cstddef>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/flags/limit_words.h"
#include "cli/flags/values.h"
#include "client/duration.h"
#include "google/protobuf/descriptor.h"

namespace holdfast {
namespace {

using KeyedMessage = google::protobuf::Message;
using KeyedField = google::protobuf::FieldDescriptor;

const KeyedField* FirstFieldOfPath(const KeyedMessage& message, const std::string& path) {
  const KeyedField* const field =
      message.GetDescriptor()->FindFieldByName(path.substr(0, path.find('.')));
  CHECK(field != nullptr);
  return field;
}

FileKey InnerFileKey(FileKey key) {
  key.path.erase(0, key.path.find('.') + 1);
  return key;
}

// The first value of each enum is PREFIX_UNSPECIFIED.
std::string FileWordOf(const google::protobuf::EnumValueDescriptor& value) {
  const std::string& first = value.type()->value(0)->name();
  return EnumWord(value.name(), first.substr(0, first.rfind('_') + 1));
}

absl::StatusOr<int> ParseFileWord(const std::string& text,
                                  const google::protobuf::EnumDescriptor& type) {
  std::vector<std::string> words;
  for (int i = 1; i < type.value_count(); ++i) {
    words.push_back(FileWordOf(*type.value(i)));
    if (words.back() == absl::AsciiStrToLower(text)) return type.value(i)->number();
  }
  return absl::InvalidArgumentError("must be one of: " + absl::StrJoin(words, ", "));
}

// Without an offset, the file would mean another time on each machine.
absl::StatusOr<absl::Time> ParseFileTime(const std::string& text) {
  for (const char* const format : {"%Y-%m-%d %H:%M:%E*S %Ez", "%Y-%m-%d %H:%M %Ez"}) {
    absl::Time time;
    if (absl::ParseTime(format, absl::StrReplaceAll(text, {{"UTC", "Z"}, {"T", " "}}), &time,
                        nullptr))
      return time;
  }
  return absl::InvalidArgumentError(
      "must be a time with an offset, such as 2027-03-27T09:30:00Z or 2027-03-27 09:30+01:00");
}

absl::Status ParseFileMessage(const std::string& text, KeyedMessage* value) {
  if (value->GetDescriptor() == v1::RateLimit::descriptor()) {
    ASSIGN_OR_RETURN(const v1::RateLimit rate, ParseRateLimit(text));
    value->CopyFrom(rate);
  } else if (value->GetDescriptor() == google::protobuf::Timestamp::descriptor()) {
    ASSIGN_OR_RETURN(const absl::Time time, ParseFileTime(text));
    value->CopyFrom(ToTimestamp(time));
  } else {
    ASSIGN_OR_RETURN(const absl::Duration span, ParseDuration(text));
    value->CopyFrom(ToProto(span));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> ParseFileSwitch(const std::string& text) {
  const std::string word = absl::AsciiStrToLower(text);
  if (word == "true" || word == "yes" || word == "on") return true;
  if (word == "false" || word == "no" || word == "off") return false;
  return absl::InvalidArgumentError("must be true or false");
}

absl::Status ParseFileValue(const std::string& text, const FileKey& key, KeyedMessage* message) {
  const KeyedField* const field = FirstFieldOfPath(*message, key.path);
  const google::protobuf::Reflection& fields = *message->GetReflection();
  if (field->type() != KeyedField::TYPE_BYTES && field->name() == key.path && !IsUtf8(text)) {
    return absl::InvalidArgumentError("must be UTF-8");
  }
  if (field->type() == KeyedField::TYPE_MESSAGE) {
    KeyedMessage* const inner = fields.MutableMessage(message, field);
    return field->name() == key.path ? ParseFileMessage(text, inner)
                                     : ParseFileValue(text, InnerFileKey(key), inner);
  }
  if (field->type() == KeyedField::TYPE_BOOL) {
    ASSIGN_OR_RETURN(const bool on, ParseFileSwitch(text));
    fields.SetBool(message, field, on);
  } else if (field->type() == KeyedField::TYPE_ENUM) {
    ASSIGN_OR_RETURN(const int number, ParseFileWord(text, *field->enum_type()));
    fields.SetEnumValue(message, field, number);
  } else if (field->type() == KeyedField::TYPE_UINT64) {
    ASSIGN_OR_RETURN(const uint64_t number, key.is_size ? ParseSize(text) : ParseNumber(text));
    fields.SetUInt64(message, field, number);
  } else if (field->type() == KeyedField::TYPE_UINT32) {
    ASSIGN_OR_RETURN(const uint64_t number, ParseNumber(text));
    if (number > UINT32_MAX) return absl::InvalidArgumentError(text + " is too large");
    fields.SetUInt32(message, field, static_cast<uint32_t>(number));
  } else {
    fields.SetString(message, field, text);
  }
  return absl::OkStatus();
}

std::string FileSpanText(const google::protobuf::Duration& span) {
  const bool is_days = span.seconds() > 0 && span.seconds() % 86'400 == 0 && span.nanos() == 0;
  return is_days ? absl::StrCat(span.seconds() / 86'400, "d")
                 : absl::FormatDuration(FromProto(span));
}

std::string FileMessageText(const KeyedMessage& value) {
  if (value.GetDescriptor() == google::protobuf::Duration::descriptor()) {
    return FileSpanText(static_cast<const google::protobuf::Duration&>(value));
  }
  if (value.GetDescriptor() == google::protobuf::Timestamp::descriptor()) {
    return TimeText(static_cast<const google::protobuf::Timestamp&>(value));
  }
  CHECK(value.GetDescriptor() == v1::RateLimit::descriptor());
  const auto& rate = static_cast<const v1::RateLimit&>(value);
  if (rate.jobs() == 0) return "none";
  const std::string period = FileSpanText(rate.period());
  return absl::StrCat(rate.jobs(), "/",
                      period.substr(period.size() == 2 && period[0] == '1' ? 1 : 0));
}

}  // namespace

absl::Status ReadFileKeys(const YamlNode& map, const FileKeys& keys,
                          std::vector<std::string> others, google::protobuf::Message* message) {
  for (const FileKey& key : keys) others.push_back(key.name);
  RETURN_IF_ERROR(map.ExpectKeys(others));
  for (const FileKey& key : keys) {
    const YamlNode* const node = map.Find(key.name);
    if (node == nullptr) continue;
    RETURN_IF_ERROR(node->Expect(YamlNode::Kind::kScalar));
    const bool is_unlimited = key.may_be_unlimited && IsUnlimitedWord(node->text);
    const absl::Status parsed = ParseFileValue(is_unlimited ? "0" : node->text, key, message);
    if (!parsed.ok()) return node->Error(std::string(parsed.message()));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> ReadFileSwitch(const YamlNode& node) {
  const absl::StatusOr<bool> on = ParseFileSwitch(node.text);
  if (!on.ok()) return node.Error(std::string(on.status().message()));
  return *on;
}

absl::StatusOr<std::string> ReadFileString(const YamlNode& node) {
  RETURN_IF_ERROR(node.Expect(YamlNode::Kind::kScalar));
  if (!IsUtf8(node.key) || !IsUtf8(node.text)) return node.Error("must be UTF-8");
  return node.text;
}

std::string FileValueOf(const google::protobuf::Message& message, const FileKey& key) {
  const KeyedField* const field = FirstFieldOfPath(message, key.path);
  const google::protobuf::Reflection& fields = *message.GetReflection();
  switch (field->type()) {
    case KeyedField::TYPE_MESSAGE:
      if (field->name() == key.path) return FileMessageText(fields.GetMessage(message, field));
      if (!fields.HasField(message, field)) return "";
      return FileValueOf(fields.GetMessage(message, field), InnerFileKey(key));
    case KeyedField::TYPE_BOOL:
      return fields.GetBool(message, field) ? "true" : "false";
    case KeyedField::TYPE_ENUM:
      return FileWordOf(*fields.GetEnum(message, field));
    case KeyedField::TYPE_UINT64:
      return key.is_size ? SizeText(fields.GetUInt64(message, field))
                         : absl::StrCat(fields.GetUInt64(message, field));
    case KeyedField::TYPE_UINT32:
      return absl::StrCat(fields.GetUInt32(message, field));
    default:
      return fields.GetString(message, field);
  }
}

YamlNode WriteFileKeys(const google::protobuf::Message& message, const FileKeys& keys,
                       const google::protobuf::Message& defaults) {
  YamlNode map = YamlNode::Map();
  for (const FileKey& key : keys) {
    const std::string value = FileValueOf(message, key);
    if (!value.empty() && value != FileValueOf(defaults, key))
      map.Add(key.name, YamlNode::Scalar(value));
  }
  return map;
}

absl::Status FileErrorOf(const FieldError& error, const YamlNode& map, const FileKeys& keys) {
  // Backwards, so that max_rate.burst comes before max_rate.
  for (auto key = keys.rbegin(); key != keys.rend(); ++key) {
    const YamlNode* const node = map.Find(key->name);
    if (node != nullptr && (error.field + ".").starts_with(key->path + "."))
      return node->Error(error.description);
  }
  return map.Error(absl::StrCat(error.field, ": ", error.description));
}

}  // namespace holdfast
