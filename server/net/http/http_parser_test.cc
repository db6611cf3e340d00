#include "server/net/http/http_parser.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr size_t kParserBodyBytesMax = 10;

std::string PostWith(const std::string& rest) { return "POST / HTTP/1.1\r\nHost: a\r\n" + rest; }

// Returns how many bytes the parser took.
size_t FeedInPieces(HttpParser* parser, std::string_view bytes, size_t piece) {
  size_t taken = 0;
  for (size_t at = 0; at < bytes.size() && parser->state() < HttpParser::State::kDone;
       at += piece) {
    taken += parser->Feed(bytes.substr(at, piece));
  }
  return taken;
}

TEST(HttpParserTest, AnySplitGivesTheSameRequestAndLeavesTheNextOne) {
  const struct {
    std::string bytes;
    HttpRequest request;
  } cases[] = {
      {"\r\nGET /a?b=c?d HTTP/1.1\r\nhOsT: Node:80\r\n\r\n",
       {"GET", "/a", "b=c?d", "node:80", "", "", true}},
      {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", {"GET", "/", "", "", "", "", false}},
      {"GET HTTP://Node:80/a?b HTTP/1.1\r\nHost: localhost\r\n\r\n",
       {"GET", "/a", "b", "node:80", "", "", true}},
      {"GET http://[::1]?b=/ HTTP/1.0\r\n\r\n", {"GET", "/", "b=/", "[::1]", "", "", false}},
      {PostWith("Content-Type: Application/JSON ; charset=utf-8\r\nConnection: close\r\n"
                "Content-Length: 10\r\n\r\n0123456789"),
       {"POST", "/", "", "a", "application/json", "0123456789", false}},
      {"GET / HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}", {"GET", "/", "", "", "", "{}", false}},
      {"DELETE / HTTP/1.0\r\nContent-Length: 2\r\n\r\n[]",
       {"DELETE", "/", "", "", "", "[]", false}},
      // A trailer must not add credentials.
      {PostWith("Transfer-Encoding: Chunked\r\n\r\n1\r\n{\r\n1;x=y\r\n}\r\n0\r\n"
                "Authorization: Bearer late\r\n\r\n"),
       {"POST", "/", "", "a", "", "{}", true}},
  };
  for (const auto& each : cases) {
    const std::string bytes = each.bytes + "GET /next HTTP/1.0\r\n\r\n";
    for (size_t piece = 1; piece <= bytes.size(); ++piece) {
      HttpParser parser(kParserBodyBytesMax);
      ASSERT_EQ(FeedInPieces(&parser, bytes, piece), each.bytes.size()) << piece << each.bytes;
      ASSERT_EQ(parser.state(), HttpParser::State::kDone) << piece << each.bytes;
      HttpRequest request = parser.TakeRequest();
      EXPECT_EQ(request.Header("Authorization"), "") << piece << each.bytes;
      request.headers.clear();
      ASSERT_TRUE(request == each.request) << piece << each.bytes;
    }
  }
}

TEST(HttpParserTest, AnySplitKeepsEveryHeaderOnceAndInOrder) {
  const std::string bytes = PostWith("X-Tag: \t one two \r\nx-tag:2\r\nEmpty:\r\n\r\n");
  const std::vector<HttpHeader> expected = {
      {"Host", "a"}, {"X-Tag", "one two"}, {"x-tag", "2"}, {"Empty", ""}};
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    HttpParser parser(kParserBodyBytesMax);
    FeedInPieces(&parser, bytes, piece);
    ASSERT_EQ(parser.state(), HttpParser::State::kDone) << piece;
    const HttpRequest request = parser.TakeRequest();
    EXPECT_TRUE(request.headers == expected) << piece;
    EXPECT_EQ(request.Header("X-TAG"), "one two") << piece;
  }
}

TEST(HttpParserTest, NumberOfHeadersIsBounded) {
  std::string fields;
  for (size_t count = 1; count < HttpParser::kHeaderFieldsMax; ++count) fields += "A: b\r\n";
  HttpParser full(kParserBodyBytesMax);
  full.Feed(PostWith(fields + "\r\n"));
  ASSERT_EQ(full.state(), HttpParser::State::kDone);
  EXPECT_EQ(full.TakeRequest().headers.size(), HttpParser::kHeaderFieldsMax);
  HttpParser beyond(kParserBodyBytesMax);
  beyond.Feed(PostWith(fields + "A: b\r\n\r\n"));
  ASSERT_EQ(beyond.state(), HttpParser::State::kRefused);
  EXPECT_EQ(beyond.refusal().status, 431);
}

TEST(HttpParserTest, AmbiguousAndOversizedRequestsAreRefused) {
  const std::string chunked = "Transfer-Encoding: chunked\r\n";
  const std::string large(HttpParser::kHeaderBytesMax + 1, 'b');
  const struct {
    int status;
    std::string bytes;
  } cases[] = {
      {400, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"},
      {400, "GET / HTTP/1.1\r\n\r\n"},
      {400, "POST / HTTP/1.0\r\n" + chunked + "\r\n0\r\n\r\n"},
      {400, PostWith("Host: b\r\n\r\n")},
      {400, PostWith("Authorization: a\r\nAuthorization: b\r\n\r\n")},
      {400, PostWith("Content-Length: 2\r\nContent-Length: 3\r\n\r\n{} ")},
      {400, PostWith("Content-Length: -1\r\n\r\n")},
      {400, PostWith(chunked + "Content-Length: 2\r\n\r\n{}")},
      {400, PostWith(chunked + chunked + "\r\n0\r\n\r\n")},
      {400, PostWith("Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n")},
      {400, PostWith(chunked + "\r\nzz\r\n")},
      {400, "GET http://a/ HTTP/1.1\r\n\r\n"},
      {400, "GET http:///a HTTP/1.0\r\n\r\n"},
      {400, "GET http://localhost:80@a/ HTTP/1.0\r\n\r\n"},
      {400, "GET / HTTP/1.1\r\nHost: a b\r\n\r\n"},
      {400, "GET / HTTP/1.1\r\nHost: [a\r\n\r\n"},
      {400, "GET / HTTP/1.1\r\nHost: [::1].a\r\n\r\n"},
      {400, PostWith("A : b\r\n\r\n")},
      {400, PostWith("A: b\rc\r\n\r\n")},
      {412, PostWith("If-Match: \"1\"\r\n\r\n")},
      {412, PostWith("If-None-Match: *\r\n\r\n")},
      {414, "GET /" + large + " HTTP/1.0\r\n\r\n"},
      {413, PostWith("Content-Length: 11\r\n\r\n")},
      {413, PostWith(chunked + "\r\n6\r\n123456\r\n5\r\n12345\r\n")},
      {415, PostWith("Content-Encoding: gzip\r\n\r\n")},
      {431, PostWith("A: " + large)},
      {431, PostWith(chunked + "\r\n0\r\nA: " + large)},
      {431, std::string(large.size(), '\n')},
  };
  for (const auto& each : cases) {
    for (const size_t piece : {size_t{7}, each.bytes.size()}) {
      SCOPED_TRACE(each.bytes.substr(0, 120));
      HttpParser parser(kParserBodyBytesMax);
      FeedInPieces(&parser, each.bytes, piece);
      ASSERT_EQ(parser.state(), HttpParser::State::kRefused) << piece;
      EXPECT_EQ(parser.refusal().status, each.status) << piece;
    }
  }
}

TEST(HttpParserTest, LoginCookieCountsOnlyForTheConsoleOfThisPort) {
  const std::string cookie = "Cookie: holdfast_token_81=other; holdfast_token_80=mine\r\n";
  const std::string console = "X-Holdfast-Console: 1\r\n";
  const struct {
    std::string fields;
    const char* authorization;
  } cases[] = {
      {cookie, ""},
      {cookie + console, "Bearer mine"},
      {cookie + console + "Sec-Fetch-Site: same-origin\r\n", "Bearer mine"},
      {cookie + console + "Sec-Fetch-Site: same-site\r\n", ""},
      {cookie + console + "Authorization: Basic proxy\r\n", "Bearer mine"},
      {cookie + console + "Authorization: bearer own\r\n", "bearer own"},
      {"Cookie: holdfast_token=mine\r\n" + console, ""},
  };
  for (const auto& each : cases) {
    HttpParser parser(kParserBodyBytesMax);
    parser.Feed("GET / HTTP/1.1\r\nHost: [::1]:80\r\n" + each.fields + "\r\n");
    ASSERT_EQ(parser.state(), HttpParser::State::kDone) << each.fields;
    EXPECT_EQ(parser.TakeRequest().authorization, each.authorization) << each.fields;
  }
}

TEST(ForwardedPrefixTest, IsOnePathThatCannotAddToACookie) {
  const auto prefix_of = [](const std::string& value) {
    HttpRequest request;
    request.headers.push_back({"x-forwarded-prefix", value});
    return ForwardedPrefix(request).value_or("refused");
  };
  for (const char* value : {"", "/"}) EXPECT_EQ(prefix_of(value), "");
  for (const char* value : {"/a/b", "/a/b/", "a/b", "//a/b"}) EXPECT_EQ(prefix_of(value), "/a/b");
  for (const char* value : {"/a;Domain=b", "/a,/b", "/a b", "/a\r\nB:c"}) {
    EXPECT_EQ(prefix_of(value), "refused");
  }
  EXPECT_EQ(prefix_of(std::string(201, 'a')), "refused");
}

}  // namespace
}  // namespace holdfast
