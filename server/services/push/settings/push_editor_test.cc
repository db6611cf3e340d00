#include "server/services/push/settings/push_editor.h"

#include <future>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/push.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast {
namespace {

// Each read finds the next version, with that number as its concurrency.
class PushEditorTest : public testing::Test {
 protected:
  PushEditorTest() {
    engine_.on_query = [this](const Query&) {
      const uint32_t version = ++reads_;
      QueryResult result;
      result.queues.emplace_back().push = MakePushRow(
          version, EncodePushSettings({.concurrency = version, .secrets = {{.key = "key"}}}));
      return result;
    };
    engine_.on_command = [this](const DecodedCommand&) {
      ExecuteResult result;
      result.outcome.number = OutcomeNumber::OfVersion(100);
      if (reads_ <= conflicts_) result.outcome.code = OutcomeCode::kRecordChanged;
      return result;
    };
  }

  std::optional<Failure> TurnOnAckLater() {
    std::promise<std::optional<Failure>> promise;
    std::future<std::optional<Failure>> ended = promise.get_future();
    EditQueue(
        &engine_, "q", kNoClient,
        [](QueueDraft* draft) {
          if (draft->push.has_value()) draft->push->ack_later = true;
          return std::nullopt;
        },
        [this, promise = std::move(promise)](std::optional<Failure> failure,
                                             QueueDraft stored) mutable {
          stored_ = std::move(stored);
          promise.set_value(std::move(failure));
        });
    return ended.get();
  }

  uint32_t reads_ = 0;
  uint32_t conflicts_ = 0;
  QueueDraft stored_;
  FakeEngine engine_;
};

TEST_F(PushEditorTest, AnEditKeepsAChangeThatCameBetweenItsReadAndItsWrite) {
  conflicts_ = 2;
  ASSERT_FALSE(TurnOnAckLater().has_value());
  const PushSettings expected = {.ack_later = true, .concurrency = 3, .secrets = {{.key = "key"}}};
  EXPECT_EQ(stored_.push, expected);
  EXPECT_EQ(stored_.push_version, 100u);
  const std::vector<CommandBody> commands = engine_.WaitForCommands(3);
  const auto& last = std::get<ConfigureQueueCommand>(commands.back());
  EXPECT_EQ(last.presence, Presence::kPresent);
  EXPECT_EQ(last.push_version, 3u);
  EXPECT_EQ(last.push, EncodePushSettings(expected));
}

TEST_F(PushEditorTest, AnEditThatKeepsLosingGivesUpWithARetryableError) {
  conflicts_ = 1000;
  EXPECT_EQ(TurnOnAckLater().value_or(Failure()).answer, &AnswerFor(Trouble::kUnavailable));
  EXPECT_EQ(reads_, 200u);
}

}  // namespace
}  // namespace holdfast
