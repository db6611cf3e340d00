#include "server/frontend/sqs/wire/parameters.h"

#include <algorithm>
#include <charconv>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "server/frontend/sqs/wire/escapes.h"

namespace holdfast::sqs {
namespace {

constexpr std::pair<std::string_view, std::string_view> kJsonNamesOfForm[] = {
    {"Attribute", "Attributes"},
    {"AttributeName", "AttributeNames"},
    {"MessageAttribute", "MessageAttributes"},
    {"MessageAttributeName", "MessageAttributeNames"},
    {"MessageSystemAttribute", "MessageSystemAttributes"},
    {"MessageSystemAttributeName", "MessageSystemAttributeNames"},
    {"SendMessageBatchRequestEntry", "Entries"},
    {"DeleteMessageBatchRequestEntry", "Entries"},
    {"ChangeMessageVisibilityBatchRequestEntry", "Entries"},
    {"StringListValue", "StringListValues"},
    {"BinaryListValue", "BinaryListValues"},
    {"Tag", "Tags"},
    {"tags", "Tags"},
    {"TagKey", "TagKeys"},
    // The parts of a map's entry.
    {"Key", "Name"},
    {"key", "Name"},
    {"value", "Value"},
};

std::string_view JsonNameOfForm(std::string_view name) {
  for (const auto& [form, json] : kJsonNamesOfForm) {
    if (form == name) return json;
  }
  return name;
}

Error TooManyParameters(const Field& request) {
  if (request["Entries"].Items().size() > 10) {
    return {ErrorCode::kTooManyEntriesInBatchRequest, "A batch may have at most 10 entries."};
  }
  return {ErrorCode::kInvalidParameterValue, "The request has too many parameters."};
}

Error ErrorOfJsonBody(const absl::Status& status) {
  const bool is_unicode = !absl::StrContains(status.message(), "invalid string: surrogate") &&
                          !absl::StrContains(status.message(), "invalid string: ill-formed");
  return {is_unicode ? ErrorCode::kInvalidParameterValue : ErrorCode::kInvalidMessageContents,
          absl::StrCat("The request ", status.message(), ".")};
}

}  // namespace

void Parameters::Refuse(Error error) {
  if (!error_) error_ = std::move(error);
}

uint16_t Parameters::AddGroup(uint16_t parent, std::string_view key) {
  if (values_.size() == kValuesMax || values_[parent].children == kFormMembersMax) {
    Refuse(TooManyParameters(root()));
    return Field::kAbsent;
  }
  return values_.Add(parent, key, kGroup);
}

uint16_t Parameters::Find(uint16_t parent, std::string_view key) const {
  uint16_t place = values_[parent].last_child;
  while (place != Field::kAbsent && values_[place].key != key) place = values_[place].previous;
  return place;
}

Field Parameters::FieldAt(uint16_t place, std::string_view key) {
  if (place != Field::kAbsent && values_[place].kind == Kind::kNull) place = Field::kAbsent;
  return {this, place, key};
}

void Parameters::ReadJson(std::string_view json) {
  if (json.empty()) return;
  absl::Status status = values_.Read(json, kValuesMax);
  if (const Kind kind = values_[0].kind;
      kind != Kind::kObject && kind != Kind::kList && kind != kGroup) {
    Clear();
    status = absl::InvalidArgumentError("must be a JSON object");
  }
  for (uint16_t at = values_[0].last_child; at != Field::kAbsent; at = values_[at].previous) {
    if (values_[at].key == "tags") values_[at].key = "Tags";
  }
  if (status.ok()) return;
  Refuse(absl::IsResourceExhausted(status) ? TooManyParameters(root()) : ErrorOfJsonBody(status));
}

void Parameters::ReadForm(std::string_view form) {
  for (size_t count = 0; !form.empty() && !error_; ++count) {
    if (count == kValuesMax) return Refuse(TooManyParameters(root()));
    std::string_view text = TakeUntil('&', &form);
    const std::string_view name = TakeUntil('=', &text);
    AddFormValue(Unescaped(name), Unescaped(text));
  }
}

std::string_view Parameters::Unescaped(std::string_view form_text) {
  if (form_text.find('%') == std::string_view::npos &&
      form_text.find('+') == std::string_view::npos) {
    return form_text;
  }
  return values_.Keep(FormDecoded(form_text));
}

void Parameters::AddFormValue(std::string_view name, std::string_view text) {
  uint16_t place = 0;
  while (!name.empty()) {
    const std::string_view key = JsonNameOfForm(TakeUntil('.', &name));
    // Some clients write lists and maps as other AWS services expect them: Tags.member.1.Key.
    if (key == "member" || key == "entry") continue;
    const uint16_t found = Find(place, key);
    place = found != Field::kAbsent ? found : AddGroup(place, key);
    if (place == Field::kAbsent) return;
  }
  values_[place].text = text;
}

void Field::RefuseShape(const char* expected) const {
  parameters_->Refuse(
      {ErrorCode::kInvalidParameterValue,
       absl::StrCat("The value of ", Printable(key_.substr(0, 256)), " must be ", expected, ".")});
}

Field Field::operator[](std::string_view key) const {
  if (!is_present()) return {parameters_, kAbsent, key};
  const Parameters::Value& value = parameters_->values_[place_];
  // PHP writes an empty object as an empty list.
  if ((value.kind != Parameters::kGroup && value.text.data() != nullptr) ||
      (value.kind == Parameters::Kind::kList && value.children > 0)) {
    RefuseShape("an object");
    return {parameters_, kAbsent, key};
  }
  return parameters_->FieldAt(parameters_->Find(place_, key), key);
}

Field::List Field::Children() const {
  const auto& values = parameters_->values_;
  List children;
  for (uint16_t at = values[place_].last_child; at != kAbsent; at = values[at].previous) {
    children.push_back(parameters_->FieldAt(at, values[at].key));
  }
  std::reverse(children.begin(), children.end());
  return children;
}

Field::List Field::FormItems() const {
  List items = Children();
  const auto has_index = [](const Field& item) {
    return item.key().find_first_not_of("0123456789") == std::string_view::npos;
  };
  // A single item needs no index: AttributeName=All. An empty list is `AttributeName=`.
  const auto rest = std::partition(items.begin(), items.end(), has_index);
  const bool is_item = rest != items.end() || !parameters_->values_[place_].text.empty();
  items.erase(rest, items.end());
  std::sort(items.begin(), items.end(), [](const Field& a, const Field& b) {
    return std::pair(a.key().size(), a.key()) < std::pair(b.key().size(), b.key());
  });
  if (is_item) items.push_back(*this);
  return items;
}

Field::List Field::Items() const {
  if (!is_present()) return {};
  const Parameters::Kind kind = parameters_->values_[place_].kind;
  if (kind != Parameters::Kind::kList && kind != Parameters::kGroup) {
    RefuseShape("a list");
    return {};
  }
  List items = kind == Parameters::Kind::kList ? Children() : FormItems();
  for (Field& item : items) item.key_ = key_;
  return items;
}

Field::List Field::Members() const {
  if (!is_present()) return {};
  const Parameters::Value& value = parameters_->values_[place_];
  if (value.kind == Parameters::Kind::kObject) return Children();
  if (value.kind != Parameters::kGroup) {
    if (value.kind != Parameters::Kind::kList || value.children > 0) RefuseShape("an object");
    return {};
  }
  List entries = FormItems();
  for (Field& entry : entries) {
    entry = Field(parameters_, entry["Value"].place_, entry["Name"].Text().value_or(""));
  }
  return entries;
}

std::optional<std::string_view> Field::Text() const {
  if (!is_present()) return std::nullopt;
  const std::string_view text = parameters_->values_[place_].text;
  if (text.data() != nullptr) return text;
  RefuseShape("a string or a number");
  return std::nullopt;
}

std::string_view Field::RequiredText() const {
  const std::string_view text = Text().value_or("");
  if (text.empty()) parameters_->Refuse(MissingParameter(key_));
  return text;
}

std::optional<std::string_view> Field::Binary() const {
  const std::optional<std::string_view> text = Text();
  if (!text) return std::nullopt;
  std::string bytes;
  if (absl::Base64Unescape({text->data(), text->size()}, &bytes)) {
    return parameters_->values_.Keep(std::move(bytes));
  }
  RefuseShape("in base64");
  return std::nullopt;
}

std::optional<int64_t> Field::Integer(int64_t min, int64_t max) const {
  const std::optional<std::string_view> text = Text();
  if (!text) return std::nullopt;
  // Some languages write every number with a fraction.
  const char* const end = text->data() + text->size() - (text->ends_with(".0") ? 2 : 0);
  int64_t number = 0;
  const std::from_chars_result read = std::from_chars(text->data(), end, number);
  if (read.ec == std::errc() && read.ptr == end && number >= min && number <= max) return number;
  parameters_->Refuse(InvalidParameter(
      key_, *text, absl::StrCat("Must be between ", min, " and ", max, ", if provided")));
  return std::nullopt;
}

}  // namespace holdfast::sqs
