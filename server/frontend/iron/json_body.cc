#include "server/frontend/iron/json_body.h"

#include <charconv>
#include <cmath>
#include <system_error>
#include <utility>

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
  size_t open = 0;
  std::string_view key;
  const absl::Status read = ReadJsonTokens(text, [&](const JsonToken& token) {
    if (token.kind == Kind::kEnd) {
      values_[open].end = values_.size();
      open = values_[open].parent;
      return absl::OkStatus();
    }
    std::string_view kept = token.text;
    if (token.kind == Kind::kKey || token.kind == Kind::kString) {
      // Each escape is longer than what it stands for.
      kept = text.substr(token.begin + 1, token.end - token.begin - 2);
      if (kept.size() != token.text.size()) kept = unescaped_.emplace_front(token.text);
    }
    if (token.kind == Kind::kKey) {
      key = kept;
      return absl::OkStatus();
    }
    if (values_.size() == kValuesMax) {
      return absl::InvalidArgumentError(absl::StrCat("has more than ", kValuesMax, " values"));
    }
    values_.push_back({token.kind, std::exchange(key, {}), kept, open, values_.size() + 1});
    if (token.opens()) open = values_.size() - 1;
    return absl::OkStatus();
  });
  if (read.ok()) return;
  values_.clear();
  status_ = absl::InvalidArgumentError(absl::StrCat("The body ", read.message()));
}

std::string JsonBody::PathOf(size_t place) const {
  if (place == 0) return "";
  const Value& value = values_[place];
  const std::string above = PathOf(value.parent);
  if (values_[value.parent].kind == Kind::kObject) {
    return absl::StrCat(above, above.empty() ? "" : ".",
                        Printable(value.key.substr(0, kShownKeyBytesMax)));
  }
  size_t index = 0;
  for (size_t at = value.parent + 1; at != place; at = values_[at].end) ++index;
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
  const bool is_empty_list = kind() == Kind::kList && body_->values_[place_].end == place_ + 1;
  return !is_empty_list && Is(Kind::kObject, "an object");
}

JsonField JsonField::operator[](std::string_view key) const {
  JsonField found(body_, place_, /*is_named=*/false, key);
  if (!HasMembers()) return found;
  const auto& values = body_->values_;
  for (size_t at = place_ + 1; at < values[place_].end; at = values[at].end) {
    if (EqualsInAnyCase(values[at].key, key)) found = {body_, at, /*is_named=*/true};
  }
  return found;
}

JsonField::List JsonField::Children(size_t max) const {
  List children;
  const auto& values = body_->values_;
  for (size_t at = place_ + 1; at < values[place_].end; at = values[at].end) {
    if (children.size() == max) {
      Refuse(absl::StrCat("has more than ", max, " entries"));
      return {};
    }
    children.push_back({body_, at, /*is_named=*/true});
  }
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
