#include "server/frontend/json/json_request.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/api/failure.h"
#include "server/frontend/json/json_scalars.h"
#include "server/frontend/json/json_tokens.h"

namespace holdfast {
namespace {

constexpr std::string_view kJobTextField = "text";
constexpr std::string_view kJobJsonField = "json";

bool IsWorkResultType(const google::protobuf::Descriptor& type) {
  return type.full_name() == "holdfast.v1.WorkResult";
}

// The field `body` of a JobSpec, or `value` of a WorkResult. nullptr for other types.
const google::protobuf::FieldDescriptor* JobBodyFieldOf(const google::protobuf::Descriptor& type) {
  if (IsWorkResultType(type)) return FindJsonField(type, "value");
  return type.full_name() == "holdfast.v1.JobSpec" ? FindJsonField(type, "body") : nullptr;
}

class JsonRequestEncoder {
 public:
  using Descriptor = google::protobuf::Descriptor;
  using Field = google::protobuf::FieldDescriptor;
  using Kind = JsonToken::Kind;

  JsonRequestEncoder(const Descriptor& type, std::string_view json, std::string* out)
      : type_(type), json_(json), out_(out) {}

  absl::Status Visit(const JsonToken& token) {
    if (body_depth_ > 0) return InJsonBody(token);
    if (open_.empty()) {
      if (token.kind != Kind::kObject) return WrongJsonValue("a JSON object", token);
      open_.emplace_back().type = &type_;
      return absl::OkStatus();
    }
    if (token.kind == Kind::kEnd) return Close();
    if (open_.back().type != nullptr)
      return token.kind == Kind::kKey ? OnFieldName(token.text) : OnField(token);
    if (open_.back().field->is_map())
      return token.kind == Kind::kKey ? OnMapKey(token) : OnMapValue(token);
    return OnListItem(token);
  }

  // After a key: whether it is the field `json`.
  bool ExpectsJsonBody() const {
    const Open& open = open_.back();
    return body_depth_ == 0 && open.name == kJobJsonField && open.name != open.field->name();
  }

  // Where the reading stopped, such as "jobs[3].delay".
  std::string Path() const {
    std::string path;
    for (const Open& open : open_) {
      if (open.type == nullptr && !open.field->is_map()) {
        absl::StrAppend(&path, "[", open.items, "]");
      } else if (open.type == nullptr && map_key_ != nullptr) {
        absl::StrAppend(&path, "[", QuotedJsonText(*map_key_), "]");
      } else if (!open.name.empty()) {
        absl::StrAppend(&path, path.empty() ? "" : ".", std::string(open.name));
      }
    }
    return path.empty() ? "request" : path;
  }

 private:
  struct Given {
    std::string_view name;
    const Field* field = nullptr;  // nullptr: its value was null
  };
  // A message, list or map whose end has not been read yet.
  struct Open {
    const Descriptor* type = nullptr;  // nullptr: a list or map
    // The list or map itself. In a message, the field whose value is next.
    const Field* field = nullptr;
    std::string_view name;  // of that field of a message, or one of the body's other names
    absl::InlinedVector<Given, 12> given;
    size_t begin = 0;  // of the message, or of the map's latest entry, in the output
    size_t items = 0;
  };

  absl::Status OnFieldName(std::string_view name) {
    Open& message = open_.back();
    message.field = FindJsonField(*message.type, name);
    if (message.field != nullptr) {
      message.name = message.field->name();
    } else if (name == kJobTextField || name == kJobJsonField) {
      message.field = JobBodyFieldOf(*message.type);
      if (message.field != nullptr)
        message.name = name == kJobTextField ? kJobTextField : kJobJsonField;
    }
    if (message.field == nullptr)
      return absl::InvalidArgumentError("has no field " + QuotedJsonText(name));
    const auto is_same = [&message](const Given& given) { return given.name == message.name; };
    if (std::ranges::any_of(message.given, is_same))
      return absl::InvalidArgumentError("is given twice");
    return absl::OkStatus();
  }

  absl::Status OnField(const JsonToken& token) {
    Open& message = open_.back();
    const Field& field = *message.field;
    const bool is_alias = message.name != field.name();
    const bool is_json = is_alias && message.name == kJobJsonField;
    if (token.kind == Kind::kNull && !is_json) {
      message.given.push_back({.name = message.name, .field = nullptr});
      return Next();
    }
    RETURN_IF_ERROR(CheckAlternatives(message));
    message.given.push_back({.name = message.name, .field = &field});
    if (is_json) {
      body_begin_ = token.begin;
      return InJsonBody(token);
    }
    if (is_alias) {
      if (token.kind != Kind::kString) return WrongJsonValue("a string", token);
      AppendWireBytes(field.number(), token.text, out_);
      return Next();
    }
    if (field.is_map()) {
      if (token.kind != Kind::kObject) return WrongJsonValue("an object", token);
    } else if (!field.is_repeated() || token.kind != Kind::kList) {
      // Released clients may send one item without brackets.
      return OnValue(field, token);
    }
    open_.emplace_back().field = &field;
    return absl::OkStatus();
  }

  // A oneof takes one of its fields, and a job one form of its body.
  static absl::Status CheckAlternatives(const Open& message) {
    const google::protobuf::OneofDescriptor* const oneof = message.field->containing_oneof();
    for (const Given& other : message.given) {
      if (other.field == message.field ||
          (oneof != nullptr && other.field != nullptr && other.field->containing_oneof() == oneof))
        return absl::InvalidArgumentError("cannot be given together with " +
                                          std::string(other.name));
    }
    return absl::OkStatus();
  }

  // The body is the value's own text, so no number or order of keys can change.
  absl::Status InJsonBody(const JsonToken& token) {
    if (token.opens()) ++body_depth_;
    if (token.kind == Kind::kEnd) --body_depth_;
    if (body_depth_ > 0) return absl::OkStatus();
    AppendWireBytes(open_.back().field->number(),
                    json_.substr(body_begin_, token.end - body_begin_), out_);
    return Next();
  }

  absl::Status OnListItem(const JsonToken& token) {
    const Open& list = open_.back();
    if (list.items == kJsonItemsMax) return RefuseList(TooManyJsonItems());
    if (token.kind == Kind::kNull)
      return RefuseList(absl::InvalidArgumentError("must not contain null"));
    if (token.kind == Kind::kList)
      return RefuseList(absl::InvalidArgumentError("must not contain nested lists"));
    return OnValue(*list.field, token);
  }

  // Makes Path() name the list instead of its item.
  absl::Status RefuseList(absl::Status error) {
    open_.pop_back();
    return error;
  }

  absl::Status OnMapKey(const JsonToken& token) {
    Open& map = open_.back();
    if (map.items == kJsonItemsMax) return TooManyJsonItems();
    const auto [key, is_new] = map_keys_.emplace(token.text);
    map_key_ = &*key;
    if (!is_new) return absl::InvalidArgumentError("is given twice");
    map.begin = BeginWireMessage(map.field->number(), out_);
    JsonToken text = token;
    text.kind = Kind::kString;
    return AppendJsonScalar(*map.field->message_type()->map_key(), text, out_);
  }

  absl::Status OnMapValue(const JsonToken& token) {
    const Open& map = open_.back();
    RETURN_IF_ERROR(AppendJsonScalar(*map.field->message_type()->map_value(), token, out_));
    EndWireMessage(map.begin, out_);
    map_key_ = nullptr;
    return Next();
  }

  absl::Status OnValue(const Field& field, const JsonToken& token) {
    if (!IsJsonScalar(field)) {
      if (token.kind != Kind::kObject) return WrongJsonValue("an object", token);
      Open& message = open_.emplace_back();
      message.type = field.message_type();
      message.begin = BeginWireMessage(field.number(), out_);
      return absl::OkStatus();
    }
    const absl::Status status = AppendJsonScalar(field, token, out_);
    if (status.ok()) return Next();
    if (&field != JobBodyFieldOf(*field.containing_type())) return status;
    return absl::InvalidArgumentError(
        absl::StrCat(status.message(), "; use the field text for text, or json for a JSON value"));
  }

  // The fields `text` and `json` of a result also give its format, unless it has one.
  absl::Status ImplyResultFormat(const Open& result) {
    JsonToken format;
    format.kind = Kind::kString;
    for (const Given& given : result.given) {
      if (given.field == nullptr) continue;
      if (given.name == "format") return absl::OkStatus();
      if (given.name == kJobTextField) format.text = "RESULT_FORMAT_TEXT";
      if (given.name == kJobJsonField) format.text = "RESULT_FORMAT_JSON";
    }
    if (format.text.empty()) return absl::OkStatus();
    return AppendJsonScalar(*FindJsonField(*result.type, "format"), format, out_);
  }

  absl::Status Close() {
    if (open_.back().type != nullptr && IsWorkResultType(*open_.back().type)) {
      RETURN_IF_ERROR(ImplyResultFormat(open_.back()));
    }
    if (open_.back().type != nullptr && open_.size() > 1) EndWireMessage(open_.back().begin, out_);
    map_keys_.clear();
    open_.pop_back();
    return open_.empty() ? absl::OkStatus() : Next();
  }

  // A value is complete.
  absl::Status Next() {
    open_.back().name = {};
    ++open_.back().items;
    return absl::OkStatus();
  }

  const Descriptor& type_;
  const std::string_view json_;
  std::string* const out_;
  absl::InlinedVector<Open, 6> open_;
  // The values of maps are scalars, so only one map is open at a time.
  std::set<std::string> map_keys_;
  const std::string* map_key_ = nullptr;  // until its value is complete
  // Within the value of a field `json`.
  size_t body_depth_ = 0;
  size_t body_begin_ = 0;
};

}  // namespace

Violation EncodeJsonRequest(const google::protobuf::Descriptor& type, std::string_view json,
                            std::string* out) {
  JsonRequestEncoder encoder(type, json, out);
  const absl::Status status = ReadJsonTokens(
      json, [&encoder](const JsonToken& token) { return encoder.Visit(token); },
      [&encoder] { return encoder.ExpectsJsonBody(); });
  return status.ok() ? nullptr : MakeViolation(encoder.Path(), std::string(status.message()));
}

const google::protobuf::FieldDescriptor* FindJsonField(const google::protobuf::Descriptor& type,
                                                       std::string_view name) {
  for (int i = 0; i < type.field_count(); ++i) {
    const google::protobuf::FieldDescriptor* const field = type.field(i);
    if (field->name() == name || field->json_name() == name) return field;
  }
  return nullptr;
}

}  // namespace holdfast
