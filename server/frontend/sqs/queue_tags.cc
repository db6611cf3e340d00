#include "server/frontend/sqs/queue_tags.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/frontend/sqs/names.h"

namespace holdfast::sqs {
namespace {

constexpr ptrdiff_t kTagKeyCharactersMax = 128;
constexpr ptrdiff_t kTagValueCharactersMax = 256;

bool IsTagText(std::string_view text, ptrdiff_t characters_max) {
  const auto begins_character = [](char c) { return (static_cast<unsigned char>(c) >> 6) != 2; };
  return std::ranges::count_if(text, begins_character) <= characters_max && IsMessageText(text);
}

}  // namespace

std::optional<Error> AddTags(const GivenAttributes& tags, QueueRecord* queue) {
  QueueLabels::Map labels = queue->options.labels.map();
  for (const auto& [key, value] : tags) {
    if (key.empty() || !IsTagText(key, kTagKeyCharactersMax)) {
      return InvalidParameter("Tags", key, "A tag's key must be text of 1 to 128 characters");
    }
    if (!IsTag(key)) return InvalidParameter("Tags", key, "The prefix 'holdfast:' is reserved");
    if (!IsTagText(value, kTagValueCharactersMax)) {
      return InvalidParameter("Tags", value, "A tag's value must be text of up to 256 characters");
    }
    labels[std::string(key)] = value;
  }
  size_t count = 0;
  for (const auto& label : labels) count += IsTag(label.first) ? 1 : 0;
  if (count > kTagsMax) {
    return Error{ErrorCode::kInvalidParameterValue,
                 absl::StrCat("Too many tags added for queue ", queue->name, ".")};
  }
  queue->options.labels = QueueLabels(std::move(labels));
  return std::nullopt;
}

void RemoveTags(const std::vector<std::string_view>& keys, QueueRecord* queue) {
  QueueLabels::Map labels = queue->options.labels.map();
  for (const std::string_view key : keys) {
    if (IsTag(key)) labels.erase(std::string(key));
  }
  queue->options.labels = QueueLabels(std::move(labels));
}

}  // namespace holdfast::sqs
