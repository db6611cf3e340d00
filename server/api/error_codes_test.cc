#include "server/api/error_codes.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/job.pb.h"
#include "server/api/message_filter.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

// "$" stands for the code and "@" for another number.
std::string PatternWith(const std::string& message, const std::string& code,
                        const std::string& number) {
  return ErrorPattern(absl::StrReplaceAll(message, {{"$", code}, {"@", number}}));
}

void ExpectCodesApart(const std::string& message, const std::string& one,
                      const std::string& other) {
  SCOPED_TRACE(message);
  EXPECT_NE(PatternWith(message, one, "17"), PatternWith(message, other, "17"));
  for (const char* const number : {"3", "404", "500", "48213"})
    EXPECT_EQ(PatternWith(message, one, "17"), PatternWith(message, one, number));
}

TEST(ErrorCodesTest, HttpStatusesStayApart) {
  for (const char* const message : {
           "HTTP $",
           "HTTP $ from https://10.0.0.@:@/orders/@ after @ ms",
           "$ Client Error:  for url: https://shop.example/orders/@",
           "sync of order @: $ Server Error: None for url: https://shop.example/",
           "Max retries exceeded (Caused by ResponseError('too many $ error responses'))",
           "Client error '$ ' for url 'https://shop.example/?code=@'\nFor more information",
           "HTTP Error $: ",
           "$, message='', url='https://shop.example/orders/@'",
           "Request failed with status code $",
           "Response code $ ()",
           "HTTP error! status: $",
           "Failed to fetch order @: $",
           "POST /orders/@ -> $",
           "payment of order @ failed: $",
           "unexpected status code: $",
           "operation error S3: GetObject, https response error StatusCode: $, RequestID: A@",
           "got $, want 200",
           R"(Get "http://10.0.0.@:@/orders": $)",
           "the server responded with a status of $",
           "all recipients were rejected: $ No",
           "the partner returned $ for order @",
           "HTTP/1.1 $",
           "HTTP/2 $ after @ attempts",
           "An error occurred ($) when calling the HeadObject operation",
           "Error code: $ - {'id': @}",
           R"({"order":@,"statusCode":$})",
           "call failed status_code=$ elapsed=@ms",
           "HTTPError: $",
           "HTTP_$",
           "HTTP$",
           "curl: (22) The requested URL returned error: $",
       }) {
    ExpectCodesApart(message, "401", "429");
    ExpectCodesApart(message, "500", "503");
  }
}

TEST(ErrorCodesTest, OtherCodesStayApart) {
  const std::string long_command = "Command '['convert', " + std::string(300, 'x') + " @]' ";
  const struct {
    std::string message;
    const char* one;
    const char* other;
  } cases[] = {
      {"curl: ($) cannot reach shop.example port @ after @ ms", "7", "28"},
      {"cURL error $: see the manual", "6", "28"},
      {"rpc error: code = $ desc = order @", "Unavailable", "NotFound"},
      {"$ UNKNOWN: order @", "2", "14"},
      {"stream @ ended, grpc-status: $", "4", "14"},
      {"<_InactiveRpcError of RPC that terminated with:\n\tstatus = StatusCode.$\n\tport = @",
       "UNAVAILABLE", "DEADLINE_EXCEEDED"},
      {"$ Try another time, id @", "451", "554"},
      {"Message failed: 550 $ rejected after @ s", "5.1.1", "5.7.26"},
      {"Invalid login: $-5.7.8 not accepted", "534", "535"},
      {"{'user@.example': ($, b'No')}", "450", "550"},
      {"(550, b'$ No')", "5.1.1", "5.7.1"},
      {"ERROR: could not write row @ (SQLSTATE $)", "23505", "40P01"},
      {"SQLSTATE[$]: General error", "HY000", "08006"},
      {"Error $ (HY000): try again", "1205", "1213"},
      {"ORA-$: see the manual", "00060", "01017"},
      {"[Errno $] cannot open /data/@", "2", "13"},
      {"[Errno -$] cannot resolve", "2", "3"},
      {"cannot connect (os error $)", "110", "111"},
      {"connect $ 10.0.0.@:@", "ECONNREFUSED", "ETIMEDOUT"},
      {"process @: exit status $", "1", "137"},
      {"the command exited with code $ after @ s", "1", "2"},
      {"CompletedProcess(args=['x'], returncode=$)", "-9", "-11"},
      {"exit code $", "0xC0000005", "0xC0000409"},
      {"process @ was killed by signal $", "9", "11"},
      {"process @ got $", "SIGUSR1", "SIGUSR2"},
      {"the partner answered with $", "4xx", "5xx"},
      {long_command + "returned non-zero exit status $.", "1", "2"},
      {long_command + "died with <Signals.$: 9>.", "SIGKILL", "SIGSEGV"},
      {"the upload of order @ failed\nstatus: $\nrequest: @", "403", "503"},
  };
  for (const auto& each : cases) ExpectCodesApart(each.message, each.one, each.other);
}

TEST(ErrorCodesTest, OtherNumbersFormOneGroupEvenIfTheyLookLikeCodes) {
  for (const char* const message : {
           "order @ not found",
           "request failed, user not found: @",
           "request @ failed",
           "HTTP request with id: @",
           "KeyError: @",
           "@ rows failed",
           "@ of 1000 failed",
           "Error: @ items are missing",
           "the query returned @ rows",
           "got @ bytes",
           "timed out after @ ms",
           "failed with @ms left",
           "request failed: @ seconds is too long",
           "gave up with @ MB in use",
           "HTTPSConnectionPool(host='shop.example', port=@): Read timed out. (read timeout=@)",
           "dial tcp 10.0.@.1:@: connection refused",
           "GET http://shop.example:@/status/@?code=@",
           "error @-01-02 10:00:00.@",
           "status: 12:@:00",
           "bad status, @ left",
           "syntax error at line @",
           "it broke\n  File \"mail.py\", line @, in send",
       }) {
    for (int number = 0; number < 600; ++number) {
      ASSERT_EQ(PatternWith(message, "", absl::StrCat(number)), PatternWith(message, "", "48213"))
          << message;
    }
  }
  EXPECT_EQ(ErrorPattern("unknown zip code 94107"), "unknown zip code #");
}

TEST(ErrorCodesTest, PatternShowsTheCode) {
  EXPECT_EQ(ErrorPattern("HTTP 429 for order 17 after 1.5 s"), "HTTP 429 for order # after # s");
  EXPECT_EQ(ErrorPattern("job 7 failed\nexit status 3"), "job # failed ... status 3");
}

bool GroupSelects(const std::string& group, const std::string& message) {
  v1::JobFilter filter;
  filter.set_error_group(group);
  JobMatcher matcher;
  EXPECT_EQ(JobMatcher::Parse(filter, "q", &matcher), nullptr);
  JobView view;
  view.failures.emplace_back().message = message;
  return matcher.Matches(view);
}

// Tasks store these ids. The first is from a version whose groups ignored status codes.
TEST(ErrorCodesTest, StoredGroupIdsKeepTheirMeaning) {
  for (const char* const message : {"HTTP 401", "HTTP 500", "HTTP 48213", "HTTP 7\nstatus 3"})
    EXPECT_TRUE(GroupSelects("6f71bdca930ed5eb", message)) << message;
  EXPECT_FALSE(GroupSelects("6f71bdca930ed5eb", "SMTP 550"));

  EXPECT_TRUE(GroupSelects("g6f71bdca930ed5eb", "HTTP 48213"));
  EXPECT_FALSE(GroupSelects("g6f71bdca930ed5eb", "HTTP 401"));
  EXPECT_TRUE(GroupSelects("g447eb5daab196dd7", "HTTP 401"));
  EXPECT_FALSE(GroupSelects("g447eb5daab196dd7", "HTTP 500"));
}

}  // namespace
}  // namespace holdfast
