#include "server/daemon/start_check.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/testing/simulated_executor.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

class StartCheckTest : public ::testing::Test {
 protected:
  // The finding that a caller sees once it stops waiting.
  std::shared_ptr<std::optional<std::string>> Request() {
    auto seen = std::make_shared<std::optional<std::string>>();
    loop_.Run([&] { check_.AfterCheck([this, seen] { *seen = check_.Finding(); }); });
    return seen;
  }
  std::string FindingAfter(int seconds) {
    events_.RunFor(seconds * int64_t{1'000'000});
    std::string finding;
    loop_.Run([&] { finding = check_.Finding(); });
    return finding;
  }

  EventQueue events_;
  SimulatedExecutor loop_{&events_};
  SimulatedExecutor reader_{&events_};
  std::string files_;
  int reads_ = 0;
  StartCheck check_{{.loop = &loop_,
                     .post_to_reader = [this](Task task) { reader_.Post(std::move(task)); },
                     .read =
                         [this] {
                           ++reads_;
                           return files_;
                         }}};
};

TEST_F(StartCheckTest, CallerSeesAChangeThatTheReadInFlightHasMissed) {
  const auto first = Request();
  events_.RunOne();
  files_ = "broken";
  const auto second = Request();
  const auto third = Request();
  events_.RunUntilIdle();
  EXPECT_EQ(*first, "");
  EXPECT_EQ(*second, "broken");
  EXPECT_EQ(*third, "broken");
  EXPECT_EQ(reads_, 2);
}

TEST_F(StartCheckTest, HungReadIsReportedAndDelaysOnlyTheFirstCallers) {
  reader_.Pause();
  const auto first = Request();
  events_.RunFor(StartCheck::kPatienceMicros);
  EXPECT_THAT(first->value_or(""), testing::HasSubstr("may hang"));
  EXPECT_EQ(*Request(), *first);
  reader_.Resume();
  EXPECT_EQ(FindingAfter(1), "");
  EXPECT_EQ(reads_, 1);
}

TEST_F(StartCheckTest, FilesAreReadEachMinuteAndMoreOftenWhileUnusable) {
  files_ = "broken";
  EXPECT_EQ(FindingAfter(55), "");
  EXPECT_EQ(FindingAfter(5), "");
  EXPECT_EQ(FindingAfter(5), "broken");
  files_ = "";
  EXPECT_EQ(FindingAfter(5), "");
}

}  // namespace
}  // namespace holdfast
