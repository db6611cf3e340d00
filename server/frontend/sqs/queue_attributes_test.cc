#include "server/frontend/sqs/queue_attributes.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "server/frontend/sqs/queue_tags.h"

namespace holdfast::sqs {
namespace {

constexpr std::string_view kTestPolicy =
    R"({"deadLetterTargetArn":"arn:aws:sqs:r:1:dead","maxReceiveCount":3})";

std::string ShownText(const QueueRecord& queue, std::string_view name) {
  ShownAttributes shown;
  EXPECT_FALSE(ShowAttributes(queue, {.arn_prefix = "own:"}, {name}, &shown));
  return shown.empty() ? "unset" : shown.front().second;
}

TEST(SqsQueueAttributes, RedrivePolicyFollowsTheOptions) {
  QueueRecord queue;
  ASSERT_FALSE(DraftQueue("mail", {{"RedrivePolicy", kTestPolicy}}, {}, &queue));
  EXPECT_EQ(ShownText(queue, "RedrivePolicy"), kTestPolicy);
  queue.options.dead_letter_queue = "other";
  queue.options.retry.max_attempts = 5;
  EXPECT_EQ(ShownText(queue, "RedrivePolicy"),
            R"({"deadLetterTargetArn":"own:other","maxReceiveCount":5})");
}

TEST(SqsQueueAttributes, RemovedPolicyLeavesNothingBehind) {
  QueueRecord plain;
  ASSERT_FALSE(DraftQueue("mail", {}, {}, &plain));
  QueueRecord queue = plain;
  ASSERT_FALSE(ApplyAttributes({{"RedrivePolicy", kTestPolicy}}, {}, &queue));
  ASSERT_FALSE(ApplyAttributes({{"RedrivePolicy", ""}}, {}, &queue));
  EXPECT_TRUE(queue.options == plain.options);
  queue.name = "dead";
  ASSERT_FALSE(ApplyAttributes({{"RedrivePolicy", kTestPolicy}}, {}, &queue));
  ASSERT_FALSE(ApplyAttributes({{"RedrivePolicy", ""}}, {}, &queue));
  EXPECT_TRUE(queue.options == plain.options);
  EXPECT_TRUE(queue.options.retry != RetryPolicy());
}

TEST(SqsQueueAttributes, InvalidLabelsAreHarmless) {
  QueueRecord queue;
  queue.options.labels = QueueLabels(QueueLabels::Map{{"holdfast:sqs:VisibilityTimeout", "-1"},
                                                      {"holdfast:sqs:DelaySeconds", "7"},
                                                      {"holdfast:sqs:RedriveAllowPolicy", "{"}});
  EXPECT_EQ(SettingsOf(queue).visibility_seconds, 30);
  EXPECT_EQ(SettingsOf(queue).delay_seconds, 7);
  EXPECT_FALSE(AcceptsLettersFrom(queue, "mail"));
}

TEST(SqsQueueAttributes, QueueThatVersion02StoredKeepsItsTimeout) {
  QueueRecord queue;
  queue.name = "mail";
  queue.options = {.retry = {.backoff_max = kBackoffLongest},
                   .ttl = LogDuration::Seconds(345'600),
                   .on_expiry = ExpiryAction::kDelete};
  EXPECT_EQ(ShownText(queue, "VisibilityTimeout"), "30");
  queue.options.default_lease = LogDuration::Seconds(600);
  EXPECT_EQ(ShownText(queue, "VisibilityTimeout"), "600");
}

TEST(SqsQueueAttributes, TagsCannotReachSettings) {
  QueueRecord queue;
  ASSERT_FALSE(DraftQueue("mail", {{"DelaySeconds", "7"}}, {}, &queue));
  EXPECT_TRUE(AddTags({{"holdfast:sqs:DelaySeconds", "1"}}, &queue));
  RemoveTags({"holdfast:sqs:DelaySeconds"}, &queue);
  EXPECT_EQ(ShownText(queue, "DelaySeconds"), "7");
}

}  // namespace
}  // namespace holdfast::sqs
