#include "server/frontend/sqs/request_parts.h"

#include <array>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/frontend/sqs/names.h"

namespace holdfast::sqs {

std::optional<Error> ReadBatchEntries(Parameters* parameters, const char* action,
                                      Field::List* entries) {
  *entries = parameters->root()["Entries"].Items();
  if (auto error = parameters->TakeError()) return error;
  if (entries->empty()) {
    return Error{
        ErrorCode::kEmptyBatchRequest,
        absl::StrCat("There should be at least one ", action, "RequestEntry in the request.")};
  }
  if (entries->size() > kBatchEntriesMax) {
    return Error{ErrorCode::kTooManyEntriesInBatchRequest,
                 absl::StrCat("Maximum number of entries per request are 10. You have sent ",
                              entries->size(), ".")};
  }
  std::array<std::string_view, kBatchEntriesMax> ids;
  for (size_t i = 0; i < entries->size(); ++i) {
    ids[i] = EntryIdOf((*entries)[i]);
    if (auto error = parameters->TakeError()) return error;
    if (!IsEntryId(ids[i])) {
      return Error{ErrorCode::kInvalidBatchEntryId,
                   "A batch entry id can only contain alphanumeric characters, hyphens and "
                   "underscores. It can be at most 80 letters long."};
    }
    for (size_t earlier = 0; earlier < i; ++earlier) {
      if (ids[earlier] != ids[i]) continue;
      return Error{ErrorCode::kBatchEntryIdsNotDistinct,
                   absl::StrCat("Id ", Excerpt(ids[i]), " repeated.")};
    }
  }
  return std::nullopt;
}

std::optional<Error> ReadSeconds(const Field& field, int64_t max, std::string_view rule,
                                 std::optional<int64_t>* seconds) {
  const std::optional<int64_t> number = field.Integer(INT32_MIN, INT32_MAX);
  if (number && (*number < 0 || *number > max)) {
    return InvalidParameter(field.key(), std::to_string(*number), rule);
  }
  *seconds = number;
  return std::nullopt;
}

std::optional<Error> ReadFifoId(const Field& field, std::string_view* id) {
  const std::optional<std::string_view> text = field.Text();
  *id = text.value_or("");
  if (!text || IsFifoId(*id)) return std::nullopt;
  return InvalidParameter(field.key(), *id,
                          std::string(field.key()) +
                              " can only include alphanumeric and punctuation characters. "
                              "1 to 128 in length");
}

std::vector<std::string_view> TextListOf(const Field& list) {
  std::vector<std::string_view> texts;
  for (const Field& item : list.Items()) texts.push_back(item.Text().value_or(""));
  return texts;
}

std::vector<std::pair<std::string_view, std::string_view>> TextMapOf(const Field& map) {
  std::vector<std::pair<std::string_view, std::string_view>> texts;
  for (const Field& entry : map.Members())
    texts.emplace_back(entry.key(), entry.Text().value_or(""));
  return texts;
}

}  // namespace holdfast::sqs
