#include "cli/jobs/why_output.h"

#include <cstdint>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr int64_t kWhyNowSeconds = 1'000'000'000;

manage::v1::WhyResponse AnswerAboutJob() {
  manage::v1::WhyResponse answer;
  answer.set_summary("Job 4182 in mail is ready");
  answer.mutable_time()->set_seconds(kWhyNowSeconds);
  return answer;
}

manage::v1::WaitCause* AddWaitCause(const std::string& message, manage::v1::WhyResponse* answer) {
  manage::v1::WaitCause* const cause = answer->add_causes();
  cause->set_message(message);
  return cause;
}

TEST(WhyText, NamesTheCauseItsAgeAndTheCommand) {
  manage::v1::WhyResponse answer = AnswerAboutJob();
  auto* const cause = AddWaitCause("its group tenant-42 waits for the buried job 4170", &answer);
  cause->mutable_since()->set_seconds(kWhyNowSeconds - 750);
  cause->set_needs_action(true);
  cause->set_command("holdfast jobs kick 4170");
  EXPECT_EQ(WhyText(answer),
            "Job 4182 in mail is ready, but its group tenant-42 waits for the buried job 4170 "
            "(for 12 min).\nTo go on: holdfast jobs kick 4170\n");
}

TEST(WhyText, OffersAShortcutOnlyIfItIsAdvisedAndWithItsCost) {
  manage::v1::WhyResponse answer = AnswerAboutJob();
  AddWaitCause("the queue is paused", &answer)->mutable_until()->set_seconds(kWhyNowSeconds + 30);
  AddWaitCause("a worker has put the queue on hold", &answer);
  for (auto& cause : *answer.mutable_causes()) cause.set_command("holdfast resume mail");
  for (auto& cause : *answer.mutable_causes()) cause.set_cost("This ends all holds.");
  answer.mutable_causes(0)->set_advised(true);
  EXPECT_EQ(WhyText(answer),
            "Job 4182 in mail is ready, but the queue is paused.\n"
            "This ends by itself in 30 s, at 2001-09-09T01:47:10.000Z. "
            "To cut it short: holdfast resume mail\n  This ends all holds.\n"
            "Also, a worker has put the queue on hold.\n");
}

TEST(WhyText, DoesNotPromiseThatARetryEndsTheWait) {
  manage::v1::WhyResponse answer = AnswerAboutJob();
  auto* const delay = AddWaitCause("x", &answer);
  delay->mutable_until()->set_seconds(kWhyNowSeconds + 2);
  const auto is_retry = [&answer] {
    return WhyText(answer).find("The next attempt is due in 2 s") != std::string::npos;
  };
  delay->set_kind("backoff");
  EXPECT_TRUE(is_retry());
  delay->set_kind("delay");
  EXPECT_FALSE(is_retry());
  AddWaitCause("y", &answer)->set_kind("subscriber_failing");
  EXPECT_TRUE(is_retry());
}

TEST(WhyText, RoundsSpansDown) {
  const std::pair<int64_t, const char*> kSpans[] = {
      {-5, "less than 1 s"}, {0, "less than 1 s"}, {119, "119 s"},    {120, "2 min"},
      {7199, "119 min"},     {7200, "2 h"},        {172'799, "47 h"}, {172'800, "2 days"}};
  for (const auto& [seconds, text] : kSpans) {
    manage::v1::WhyResponse answer = AnswerAboutJob();
    AddWaitCause("x", &answer)->mutable_since()->set_seconds(kWhyNowSeconds - seconds);
    EXPECT_EQ(WhyText(answer), answer.summary() + ", but x (for " + text + ").\n");
  }
}

TEST(WhyText, EscapesControlCharactersAndKeepsTheShellsEscapes) {
  manage::v1::WhyResponse answer = AnswerAboutJob();
  auto* const cause = AddWaitCause("the batch ä\nb is open", &answer);
  cause->set_needs_action(true);
  cause->set_command("holdfast batch close q $'a\\x0ab'\x1b");
  EXPECT_EQ(WhyText(answer),
            "Job 4182 in mail is ready, but the batch ä\\nb is open.\n"
            "To go on: holdfast batch close q $'a\\x0ab'\\x1b\n");
}

}  // namespace
}  // namespace holdfast
