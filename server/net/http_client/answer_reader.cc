#include "server/net/http_client/answer_reader.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/net/http_client/retry_after.h"

namespace holdfast {
namespace {

bool IsJsonMediaType(const std::string& content_type) {
  const std::string type = absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(content_type.substr(0, content_type.find(';'))));
  return type == "application/json" || type.ends_with("+json");
}

}  // namespace

bool PushAnswerReader::AddHeadLine(std::string_view line, uint32_t status) {
  head_bytes_ += line.size();
  if (++head_lines_ > kHeadLinesMax || head_bytes_ > kHeadBytesMax) {
    flaw_ = absl::StrCat("the head of the answer has more than ", kHeadBytesMax, " bytes or ",
                         kHeadLinesMax, " lines");
    return false;
  }
  if (status_code() != 0) return true;  // a trailer
  if (!std::exchange(head_.has_status_line, true)) {
    // libcurl 7 reports 200 for a line that begins with "HTTP/" and has no version.
    if (status >= 100 && line.find(absl::StrCat(status)) != std::string_view::npos) return true;
    flaw_ = "the answer is not HTTP/1.1: bad status line";
    return false;
  }
  if (!line.starts_with('\r') && !line.starts_with('\n')) {
    AddField(line);
  } else if (status < 200 && status != 101) {
    head_ = {};
  } else {
    answer_.status_code = status;
  }
  // Another protocol follows a 101.
  return status_code() != 101;
}

void PushAnswerReader::AddField(std::string_view line) {
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos) return;
  const absl::string_view written(line.data(), colon);
  const absl::string_view value =
      absl::StripAsciiWhitespace({line.data() + colon + 1, line.size() - colon - 1});
  // libcurl ignores these two if a space precedes the colon.
  head_.has_framing |= absl::EqualsIgnoreCase(written, "Content-Length") ||
                       (absl::EqualsIgnoreCase(written, "Transfer-Encoding") &&
                        absl::StrContains(absl::AsciiStrToLower(value), "chunked"));
  const absl::string_view name = absl::StripTrailingAsciiWhitespace(written);
  if (absl::EqualsIgnoreCase(name, "Content-Type")) head_.content_type = std::string(value);
  if (absl::EqualsIgnoreCase(name, "Retry-After")) head_.retry_after = std::string(value);
  if (absl::EqualsIgnoreCase(name, "Date")) head_.date = std::string(value);
  if (absl::EqualsIgnoreCase(name, "Location")) head_.location = std::string(value);
}

void PushAnswerReader::AddBody(std::string_view bytes) {
  if (status_code() == 0) return;
  const size_t room =
      (status_code() / 100 == 2 ? success_bytes_max_ : kTextBytesMax) - answer_.text.size();
  answer_.text.append(bytes.substr(0, room));
  answer_.is_cut |= bytes.size() > room;
}

PushAnswer PushAnswerReader::Take(std::optional<std::string> failure, absl::Time now) {
  if (!flaw_.empty()) failure = std::move(flaw_);
  if (status_code() == 0) return {.text = failure.value_or("the answer has no status")};
  if (failure.has_value() && status_code() / 100 == 2) {
    return {.text = absl::StrCat("the response with status ", status_code(),
                                 " did not end: ", *failure),
            .was_reset = !head_.has_framing};
  }
  answer_.is_cut |= failure.has_value();
  answer_.is_json = IsJsonMediaType(head_.content_type);
  if (const std::string& to = head_.location; status_code() / 100 == 3 && !to.empty()) {
    // The query may have a secret.
    const size_t shown = std::min(to.find_first_of("?#"), kTextBytesMax / 2);
    answer_.is_cut |= answer_.text.size() > kTextBytesMax / 4;
    answer_.text.resize(std::min(answer_.text.size(), kTextBytesMax / 4));
    answer_.text = absl::StrCat("did not follow the redirect to ", to.substr(0, shown),
                                answer_.text.empty() ? "" : "; ", answer_.text);
  }
  if (!head_.retry_after.empty()) {
    answer_.retry_after = ParseRetryAfter(head_.retry_after, head_.date, now);
  }
  return std::move(answer_);
}

}  // namespace holdfast
