#include "server/frontend/iron/json_body.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "server/frontend/iron/names.h"

namespace holdfast::iron {
namespace {

using Kind = JsonToken::Kind;

constexpr size_t kShownKeyBytesMax = 64;

// Python and JavaScript may write a whole number as 30.0 or 3e1.
std::optional<double> WholeNumberIn(std::string_view text) {
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number != std::floor(number)) {
    return std::nullopt;
  }
  return number;
}

}  // namespace

JsonBody::JsonBody(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  if (text.find_first_not_of(" \t\r\n") == text.npos) return;
  const absl::Status read = values_.Read(text, kValuesMax);
  if (read.ok()) return;
  values_.Clear();
  status_ = absl::InvalidArgumentError(absl::StrCat("The body ", read.message()));
}

std::string JsonBody::PathOf(size_t place) const {
  if (place == 0) return "";
  const JsonValues::Value& value = values_[place];
  const std::string above = PathOf(value.parent);
  if (values_[value.parent].kind == Kind::kObject) {
    return absl::StrCat(above, above.empty() ? "" : ".",
                        Printable(value.key.substr(0, kShownKeyBytesMax)));
  }
  size_t index = 0;
  for (size_t at = value.previous; at != JsonValues::kNone; at = values_[at].previous) ++index;
  return absl::StrCat(above, "[", index, "]");
}

void JsonField::Refuse(const std::string& why) const {
  if (!body_->status_.ok()) return;
  std::string path = body_->PathOf(place_);
  if (!is_named_) path.append(path.empty() ? "" : ".").append(missing_key_);
  body_->status_ = absl::InvalidArgumentError((path.empty() ? "The body" : path) + " " + why);
}

Kind JsonField::kind() const { return is_named_ ? body_->values_[place_].kind : Kind::kNull; }

std::string_view JsonField::key() const {
  return is_named_ ? body_->values_[place_].key : missing_key_;
}

bool JsonField::Is(Kind expected, const char* name) const {
  if (kind() == expected) return true;
  if (is_present()) Refuse(absl::StrCat("must be ", name));
  return false;
}

bool JsonField::HasMembers() const {
  const bool is_empty_list = kind() == Kind::kList && body_->values_[place_].children == 0;
  return !is_empty_list && Is(Kind::kObject, "an object");
}

JsonField JsonField::operator[](std::string_view key) const {
  const JsonValues& values = body_->values_;
  size_t at = HasMembers() ? values[place_].last_child : JsonValues::kNone;
  for (; at != JsonValues::kNone; at = values[at].previous) {
    if (EqualsInAnyCase(values[at].key, key)) return {body_, at, /*is_named=*/true};
  }
  return {body_, place_, /*is_named=*/false, key};
}

JsonField::List JsonField::Children(size_t max) const {
  const JsonValues& values = body_->values_;
  if (values[place_].children > max) {
    Refuse(absl::StrCat("has more than ", max, " entries"));
    return {};
  }
  List children;
  for (size_t at = values[place_].last_child; at != JsonValues::kNone; at = values[at].previous) {
    children.push_back({body_, at, /*is_named=*/true});
  }
  std::reverse(children.begin(), children.end());
  return children;
}

JsonField::List JsonField::Members(size_t max) const {
  return HasMembers() ? Children(max) : List();
}

JsonField::List JsonField::Items(size_t max) const {
  return Is(Kind::kList, "a list") ? Children(max) : List();
}

std::optional<std::string_view> JsonField::Text() const {
  if (!Is(Kind::kString, "a string")) return std::nullopt;
  return body_->values_[place_].text;
}

std::optional<std::string_view> JsonField::TextOrNumber() const {
  if (kind() == Kind::kNumber) return body_->values_[place_].text;
  return Text();
}

std::optional<int64_t> JsonField::Integer(int64_t min, int64_t max, const char* range) const {
  if (kind() != Kind::kString && !Is(Kind::kNumber, "a number")) return std::nullopt;
  const std::optional<double> number = WholeNumberIn(body_->values_[place_].text);
  if (number && *number >= static_cast<double>(min) && *number <= static_cast<double>(max)) {
    return static_cast<int64_t>(*number);
  }
  Refuse(range != nullptr ? absl::StrCat("must be ", range)
                          : absl::StrCat("must be a whole number from ", min, " to ", max));
  return std::nullopt;
}

std::optional<int64_t> JsonField::NonZero(int64_t min, int64_t max) const {
  if ((kind() == Kind::kNumber || kind() == Kind::kString) &&
      WholeNumberIn(body_->values_[place_].text) == 0.0) {
    return std::nullopt;
  }
  return Integer(min, max);
}

bool JsonField::Flag() const {
  return Is(Kind::kBool, "true or false") && body_->values_[place_].text == "true";
}

}  // namespace holdfast::iron
