#include "server/net/http_client/answer_reader.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "server/net/http_client/retry_after.h"

namespace holdfast {
namespace {

// Sun, 06 Nov 1994 08:49:37 GMT
constexpr absl::Time kReadAt = absl::FromUnixSeconds(784111777);

// Adds a whole head.
void AddHead(uint32_t status, const std::vector<std::string>& fields, PushAnswerReader* reader) {
  ASSERT_TRUE(reader->AddHeadLine(absl::StrCat("HTTP/1.1 ", status, "\r\n"), status));
  for (const std::string& field : fields) ASSERT_TRUE(reader->AddHeadLine(field + "\r\n", status));
  ASSERT_TRUE(reader->AddHeadLine("\n", status));
}

TEST(PushAnswerReader, UnfinishedSuccessIsAFailure) {
  const struct {
    uint32_t status;
    const char* field;
    const char* expected;
    bool was_reset = false;
  } cases[] = {
      {200, "content-length: 3", "0 the response with status 200 did not end: timeout"},
      {202, "Transfer-Encoding: gzip, Chunked",
       "0 the response with status 202 did not end: timeout"},
      {200, "Transfer-Encoding: identity", "0 the response with status 200 did not end: timeout",
       true},
      {200, "Content-Length : 3", "0 the response with status 200 did not end: timeout", true},
      {500, "Content-Length: 3", "500 ab"}};
  for (const auto& each : cases) {
    PushAnswerReader reader(4);
    AddHead(103, {"Content-Length: 1", "Retry-After: 1"}, &reader);
    AddHead(each.status, {each.field}, &reader);
    reader.AddBody("ab");
    const PushAnswer answer = reader.Take("timeout", kReadAt);
    EXPECT_EQ(absl::StrCat(answer.status_code, " ", answer.text), each.expected);
    EXPECT_EQ(answer.is_cut, answer.status_code != 0) << each.field;
    EXPECT_EQ(answer.was_reset, each.was_reset) << each.field;
    EXPECT_FALSE(answer.retry_after.has_value());
  }
}

TEST(PushAnswerReader, HeadsAndTrailersShareOneBound) {
  for (const std::string& line : {std::string("A: b\r\n"), "A: " + std::string(8192, 'b')}) {
    PushAnswerReader reader(4);
    AddHead(200, {"Transfer-Encoding: chunked"}, &reader);
    int lines = 3;
    while (lines < 2000 && reader.AddHeadLine(line, 200)) ++lines;
    EXPECT_EQ(lines, line.size() < 8192 ? 1000 : 10);
    EXPECT_EQ(reader.Take("aborted", kReadAt).status_code, 0u);
  }
}

TEST(RetryAfter, IsSecondsOrADate) {
  const std::pair<const char*, std::optional<LogDuration>> cases[] = {
      {"120", LogDuration::Seconds(120)},
      {"0.5", LogDuration::Millis(500)},
      {"99999999999999999999999", kRetryAfterMax},
      {"Sun, 06 Nov 1994 08:50:37 GMT", LogDuration::Seconds(60)},
      {"Sunday, 06-Nov-94 08:50:37 GMT", LogDuration::Seconds(60)},
      {"Sun Nov  6 08:50:37 1994", LogDuration::Seconds(60)},
      {"Sun, 06 Nov 1994 09:50:37 +0100", LogDuration::Seconds(60)},
      {"Sat, 05 Nov 1994 08:50:37 GMT", LogDuration()},
      {"-1", std::nullopt},
      {"", std::nullopt},
      {"1.2.3", std::nullopt},
      {"in infinite-future", std::nullopt}};
  for (const auto& [text, pause] : cases) {
    EXPECT_TRUE(ParseRetryAfter(text, "", kReadAt) == pause) << text;
  }
  EXPECT_TRUE(ParseRetryAfter("Mon, 01 Jan 2001 00:00:09 GMT", "Mon, 01 Jan 2001 00:00:02 GMT",
                              kReadAt) == LogDuration::Seconds(7));
}

}  // namespace
}  // namespace holdfast
