#include "server/net/http_client/push_url.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(PushUrl, PartsAreNormalized) {
  const std::pair<const char*, const char*> cases[] = {
      {"http://a", "a 80 a / "},
      {" HTTPS://App.Example:443?x=1#part\n", "app.example 443 app.example /?x=1 "},
      {"http://a.:/b c/\xc3\xa4%20\"", "a. 80 a. /b%20c/%C3%A4%20%22 "},
      {"https://[::FFFF:1.2.3.4]:80/", "::ffff:1.2.3.4 80 [::ffff:1.2.3.4]:80 / "},
      {"http://me:p%40s@s%@10.0.0.1:8080/@b", "10.0.0.1 8080 10.0.0.1:8080 /@b me:p@s@s%"},
      {"http://token@my_app", "my_app 80 my_app / token:"},
      {"http://a#@b", "a 80 a / "}};
  for (const auto& [text, parts] : cases) {
    const PushUrl url = ParsePushUrl(text).value();
    EXPECT_EQ(absl::StrCat(url.host, " ", url.port, " ", url.authority, " ", url.target, " ",
                           url.credentials),
              parts);
  }
  EXPECT_EQ(DefaultNameOfUrl("https://me:secret@a:8/b?token=secret"), "https://a:8/b");
}

TEST(PushUrl, PastedInvisibleCharactersAreNamed) {
  const std::pair<const char*, const char*> cases[] = {{"http://a/b\u00a0", "U+00A0 at byte 11"},
                                                       {"\ufeffhttp://a", "U+FEFF at byte 1"},
                                                       {"http://a/?b=\u200b1", "U+200B at byte 13"},
                                                       {"http://me:\u202f@a", "U+202F at byte 11"}};
  for (const auto& [text, words] : cases) {
    EXPECT_THAT(ParsePushUrl(text).status().ToString(), testing::HasSubstr(words));
  }
  // The second byte of this letter is that of a no-break space.
  EXPECT_EQ(ParsePushUrl("http://a/\u00e0%C2%A0").value().target, "/%C3%A0%C2%A0");
}

TEST(PushUrl, OddSpellingsAreRefusedWithoutShowingSecrets) {
  for (const char* host : {"",
                           "2130706433",
                           "0x7f000001",
                           "0X7F.1",
                           "0177.0.0.1",
                           "127.1",
                           "127.0.0.1.",
                           "1.2.3.256",
                           "127.0.0.01",
                           "%31%32%37.0.0.1",
                           "\xef\xbc\x91.0.0.1",
                           "a b",
                           "a..b",
                           ".",
                           "::1",
                           "[::1",
                           "[::1]80",
                           "[fe80::1%25lo]",
                           "[1.2.3.4]",
                           "a:0",
                           "a:65536",
                           "a:-1",
                           "a:8x",
                           "a\\@b",
                           "a/\r\nX: y"}) {
    const absl::Status status =
        ParsePushUrl(absl::StrCat("http://me:secret@", host, "/?secret")).status();
    EXPECT_FALSE(status.ok()) << host;
    EXPECT_THAT(status.ToString(), testing::Not(testing::HasSubstr("secret")));
  }
  for (const char* text : {"", "a", "http", "ftp://a", "http:/a", "//a"}) {
    EXPECT_FALSE(ParsePushUrl(text).ok()) << text;
  }
  const std::string longest = "http://a/" + std::string(kPushUrlBytesMax - 9, 'x');
  EXPECT_TRUE(ParsePushUrl(longest).ok());
  EXPECT_FALSE(ParsePushUrl(longest + "x").ok());
}

}  // namespace
}  // namespace holdfast
