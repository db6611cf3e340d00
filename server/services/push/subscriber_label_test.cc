#include "server/services/push/subscriber_label.h"

#include <set>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {
namespace {

TEST(SubscriberLabel, NameWithoutSecretsIsItsOwnLabel) {
  for (const char* name : {"app", "a/b?c", "http://a.test", "https://[::1]:8/", "http://a/#2"}) {
    EXPECT_EQ(SubscriberLabel(name), name);
  }
}

TEST(SubscriberLabel, UrlsGetDistinctLabelsWithOnlyTheirHost) {
  std::set<std::string> labels;
  for (const char* name : {"https://a:8/key", "https://a:8/key#2", "https://a:8/kez",
                           "https://a:8?key", "https://me:k@y@a:8/", "https://a:8/#key"}) {
    EXPECT_THAT(SubscriberLabel(name), testing::MatchesRegex(R"(https://a:8/\.\.\.[0-9a-f]{8})"));
    EXPECT_TRUE(labels.insert(SubscriberLabel(name)).second) << name;
  }
  EXPECT_LE(SubscriberLabel("http://" + std::string(191, 'a') + "/k").size(),
            kSubscriberNameBytesMax);
}

TEST(SubscriberLabel, StaysTheSameInEveryRelease) {
  EXPECT_EQ(SubscriberLabel("https://hooks.slack.com/services/T01/B02/key"),
            "https://hooks.slack.com/...0eca324a");
}

}  // namespace
}  // namespace holdfast
