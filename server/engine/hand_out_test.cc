#include "server/engine/hand_out.h"

#include <atomic>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <thread>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

static_assert(!std::is_copy_constructible_v<HandOut> && !std::is_copy_assignable_v<HandOut>);

constexpr RequestIdentity kReserveIdentity = {.session = {}, .digest_high = 5, .digest_low = 6};

std::vector<Grant> GrantsOf(std::initializer_list<uint64_t> ids) {
  std::vector<Grant> grants;
  for (const uint64_t id : ids) {
    Job& job = grants.emplace_back().job;
    job.id = JobId(id);
    job.token = LeaseToken(id + 100);
  }
  return grants;
}

class HandOutTest : public ::testing::Test {
 protected:
  using Returns = std::vector<std::vector<uint64_t>>;  // the job ids of each command

  void Record(const Command& command) {
    identity_ = command.request;
    std::vector<uint64_t>& ids = returns_.emplace_back();
    for (const LeaseRef& lease : std::get<ReturnUndeliveredCommand>(command.body).leases) {
      EXPECT_EQ(lease.token, LeaseToken(lease.job.value() + 100));
      ids.push_back(lease.job.value());
    }
  }

  Returns returns_;
  RequestIdentity identity_;
  ReturnPath path_{[this](const Command& command) { Record(command); }};
};

TEST_F(HandOutTest, DroppedJobsGoBackInOneCommand) {
  { const HandOut jobs(path_, GrantsOf({1, 2})); }
  EXPECT_EQ(returns_, (Returns{{1, 2}}));
  EXPECT_FALSE(identity_.has_digest());
}

TEST_F(HandOutTest, DeliveredOrEmptyHandOutsSubmitNothing) {
  HandOut(path_, GrantsOf({1})).MarkDelivered();
  HandOut(path_, {}).GiveBack();
  HandOut().GiveBack();
  EXPECT_EQ(returns_, Returns());
}

TEST_F(HandOutTest, JobsGoBackOnceAfterMoves) {
  {
    HandOut first(path_, GrantsOf({1}));
    HandOut second(std::move(first));
    HandOut third(path_, GrantsOf({2}));
    third = std::move(second);
    EXPECT_EQ(returns_, (Returns{{2}}));
    third.GiveBack();
  }
  EXPECT_EQ(returns_, (Returns{{2}, {1}}));
}

TEST_F(HandOutTest, SplitAndAppendKeepTheOrderAndTheIdentity) {
  HandOut jobs(path_, GrantsOf({1, 2, 3}), kReserveIdentity);
  HandOut rest;
  rest.Append(jobs.SplitOff(2));
  rest.Append(jobs.SplitOff(2));
  rest.Append(jobs.SplitOff(1));
  jobs.MarkDelivered();
  rest.GiveBack();
  EXPECT_EQ(returns_, (Returns{{3, 2}}));
  EXPECT_EQ(identity_.digest_high, DeliveryOf(kReserveIdentity).digest_high);
  EXPECT_EQ(identity_.digest_low, DeliveryOf(kReserveIdentity).digest_low);
}

TEST_F(HandOutTest, RepeatOfARequestIdOwnsNothing) {
  Outcome outcome;
  outcome.grants = GrantsOf({1});
  EXPECT_FALSE(HandOut::OfReserve(path_, outcome, kReserveIdentity).empty());
  outcome.replayed = true;
  EXPECT_TRUE(HandOut::OfReserve(path_, outcome, kReserveIdentity).empty());
  EXPECT_FALSE(HandOut::OfReserve(path_, outcome, {}).empty()) << "only a forwarder repeated it";
}

TEST_F(HandOutTest, HandOutMayOutliveItsPath) {
  auto path = std::make_unique<ReturnPath>([this](const Command& command) { Record(command); });
  HandOut jobs(*path, GrantsOf({1}));
  path.reset();
  jobs.GiveBack();
  EXPECT_EQ(returns_, Returns());
}

TEST_F(HandOutTest, ReturnMayDropAnotherHandOut) {
  HandOut inner;
  const ReturnPath path([&](const Command& command) {
    Record(command);
    inner.GiveBack();
  });
  inner = HandOut(path, GrantsOf({2}));
  HandOut(path, GrantsOf({1})).GiveBack();
  EXPECT_EQ(returns_, (Returns{{1}, {2}}));
}

TEST_F(HandOutTest, CloseWaitsForAReturnOnAnotherThread) {
  absl::Notification entered;
  absl::Notification closed;
  std::atomic<bool> left{false};
  ReturnPath path([&](const Command&) {
    entered.Notify();
    // This times out, unless Close returns too early.
    closed.WaitForNotificationWithTimeout(absl::Milliseconds(50));
    left = true;
  });
  std::thread dropper([jobs = HandOut(path, GrantsOf({1}))]() mutable { jobs = HandOut(); });
  entered.WaitForNotification();
  path.Close();
  EXPECT_TRUE(left);
  closed.Notify();
  dropper.join();
}

}  // namespace
}  // namespace holdfast
