#include "base/url.h"

#include <string>
#include <string_view>
#include <utility>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(Url, EachPartKeepsItsDelimiter) {
  const std::pair<const char*, const char*> cases[] = {
      {"https://u:p@h:8/a/b?q=/?#f?#", "https://|u:p@|h:8|/a/b|?q=/?|#f?#|"},
      {"http://u:p@x@[::1]?a@b", "http://|u:p@x@|[::1]||?a@b||"},
      {"http://h#/a?b", "http://||h|||#/a?b|"},
      {"http://h/@a?to=http://b", "http://||h|/@a|?to=http://b||"},
      {"u@h/a", "|u@|h|/a|||"},
      {"", "||||||"}};
  for (const auto& [text, expected] : cases) {
    const UrlParts url = SplitUrl(text);
    std::string joined;
    for (const std::string_view part :
         {url.scheme, url.login, url.host, url.path, url.query, url.fragment}) {
      joined.append(part).append("|");
    }
    EXPECT_EQ(joined, expected);
  }
}

TEST(Url, EachFormShowsOnlyItsParts) {
  const char* const url = "https://user:p@ss@host:8/path?query#fragment";
  EXPECT_EQ(ShownUrl(url, UrlForm::kOrigin), "https://host:8");
  EXPECT_EQ(ShownUrl(url, UrlForm::kMaskedLogin), "https://***@host:8");
  EXPECT_EQ(ShownUrl("http://host:8", UrlForm::kMaskedLogin), "http://host:8");
  EXPECT_EQ(ShownUrl(url, UrlForm::kWithPath), "https://host:8/path");
  EXPECT_TRUE(ShownUrl(url, UrlForm::kLabel).starts_with("https://host:8/..."));
}

TEST(Url, MalformedTextIsWithheld) {
  for (const char* text : {"http://user:pass/word@host/", "http://user:pass#@host", "p@://host",
                           "host/secret?next=http://a", "/?k=a://b"}) {
    for (const UrlForm form : {UrlForm::kOrigin, UrlForm::kMaskedLogin, UrlForm::kWithPath}) {
      EXPECT_EQ(ShownUrl(text, form), "(URL)") << text;
    }
  }
  EXPECT_EQ(ShownUrl("secret", UrlForm::kOrigin), "(URL)");
}

TEST(Url, OnlyThePathIsSearchedForKeys) {
  EXPECT_TRUE(HasKeyInPath(SplitUrl("https://host/hooks/s3cr3t/post")));
  EXPECT_FALSE(HasKeyInPath(SplitUrl("https://host123:8443/v1/orders#2")));
}

TEST(Url, KeysDifferFromWords) {
  for (const char* key : {"s3cr3t", "XoPqLmZtRwYvBnKdHsGfJcAe", "1f0c21aa-77b1"}) {
    EXPECT_TRUE(LooksLikeKey(key)) << key;
  }
  for (const char* words : {"", "v2", "HandleOrder.ashx", "order-confirmation-emails"}) {
    EXPECT_FALSE(LooksLikeKey(words)) << words;
  }
}

}  // namespace
}  // namespace holdfast
