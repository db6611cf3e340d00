#include "tests/cluster/chaos/push_checkers.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {
namespace {

using PushRuleNames = std::set<std::string>;

// Jobs 1 and 2 of the group "g" were acknowledged.
PushRuleNames BrokenByPushes(const std::vector<ReceivedPush>& received) {
  PushRuleNames rules;
  for (const Violation& found : CheckPushes({{"a", "b"}, {{"g", {1, 2}}}, received})) {
    rules.insert(found.rule);
  }
  return rules;
}

TEST(PushCheckers, RetriesLateRepeatsAndOtherGroupsAreInOrder) {
  EXPECT_EQ(BrokenByPushes({{"a", "h", 3, true},
                            {"a", "g", 1, false},
                            {"b", "g", 1, true},
                            {"a", "g", 1, true},
                            {"a", "g", 2, true},
                            {"a", "g", 1, false},
                            {"b", "g", 2, true},
                            {"b", "h", 3, true}}),
            PushRuleNames());
}

TEST(PushCheckers, AJobMustNotPassOneThatASubscriberLacks) {
  EXPECT_EQ(BrokenByPushes({{"a", "g", 1, true},
                            {"b", "g", 1, false},
                            {"a", "g", 2, true},
                            {"b", "g", 1, true},
                            {"b", "g", 2, true}}),
            PushRuleNames{kPushOrderRule});
}

TEST(PushCheckers, EachSubscriberMustAcceptEachJob) {
  std::vector<ReceivedPush> received = {{"a", "g", 1, true}, {"b", "g", 1, true}};
  EXPECT_EQ(BrokenByPushes(received), PushRuleNames{kPushArrivalRule});
  received.insert(received.end(), {{"a", "g", 2, true}, {"b", "g", 2, false}});
  EXPECT_EQ(BrokenByPushes(received), PushRuleNames{kPushArrivalRule});
}

PushRuleNames BrokenByEvent(const ReceivedEvent& event, const std::set<uint64_t>& copies) {
  EventHistory history = {.acknowledged = {"e"}, .received = {{"e", event}}};
  if (!copies.empty()) history.copies["e"] = copies;
  PushRuleNames rules;
  for (const Violation& found : CheckEvents(history)) rules.insert(found.rule);
  return rules;
}

TEST(PushCheckers, AnEventThatIsSentBackHasOneCopyAndOneId) {
  EXPECT_EQ(BrokenByEvent({{1, 2}, {"x"}, true}, {7}), PushRuleNames());
  EXPECT_EQ(BrokenByEvent({{1, 2}, {"x"}, true}, {7, 8}), PushRuleNames{kEventOnceRule});
  EXPECT_EQ(BrokenByEvent({{1, 2}, {"x", "y"}, true}, {7}), PushRuleNames{kEventOnceRule});
  EXPECT_EQ(BrokenByEvent({{1, 2}, {""}, true}, {7}), PushRuleNames{kEventOnceRule});
}

TEST(PushCheckers, AnEventMustReachTheWebhookAndTheQueue) {
  EXPECT_EQ(BrokenByEvent({{1}, {"x"}, false}, {7}), PushRuleNames{kPushArrivalRule});
  EXPECT_EQ(BrokenByEvent({{1}, {"x"}, true}, {}), PushRuleNames{kPushArrivalRule});
}

}  // namespace
}  // namespace holdfast::testing
