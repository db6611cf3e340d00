#include "server/frontend/json/json_values.h"

#include "absl/strings/str_cat.h"

namespace holdfast {

absl::Status JsonValues::Read(std::string_view json, uint16_t values_max) {
  const auto text_of = [&](const JsonToken& token) {
    if (token.kind != Kind::kKey && token.kind != Kind::kString) return token.text;
    // Each escape is longer than what it stands for.
    const std::string_view written = json.substr(token.begin + 1, token.end - token.begin - 2);
    return written.size() == token.text.size() ? written : Keep(std::string(token.text));
  };
  uint16_t open = kNone;
  std::string_view key;
  return ReadJsonTokens(json, [&](const JsonToken& token) {
    if (token.kind == Kind::kKey) {
      key = text_of(token);
    } else if (token.kind == Kind::kEnd) {
      open = values_[open].parent;
    } else if (size() == values_max) {
      return absl::ResourceExhaustedError(absl::StrCat("has more than ", values_max, " values"));
    } else {
      uint16_t place = 0;
      if (open != kNone) place = Add(open, std::exchange(key, {}), token.kind);
      values_[place].kind = token.kind;
      if (token.opens()) {
        open = place;
      } else if (token.kind != Kind::kNull) {
        values_[place].text = text_of(token);
      }
    }
    return absl::OkStatus();
  });
}

}  // namespace holdfast
