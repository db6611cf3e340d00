#include "server/engine/codec/push_receipts.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

PushStatuses DoneAtSubscriber(const std::string& name) {
  return {.subscribers = {{.name = name, .state = SubscriberState::kDone},
                          {.name = "accepted", .state = SubscriberState::kAccepted},
                          {.name = "skipped", .state = SubscriberState::kSkipped}}};
}

TEST(PushReceipts, SecondDepartureAddsRecipientsAndKeepsTheIdentity) {
  const PushIdentity first = {"old", JobId(1)};
  const PushIdentity second = {"new", JobId(2)};
  Provenance provenance;
  AddPushReceipt("q", first, DoneAtSubscriber("a"), &provenance);
  AddPushReceipt("q", second, DoneAtSubscriber("b"), &provenance);
  const std::string bytes = EncodeProvenance(provenance);
  PayloadView payload;
  payload.provenance = bytes;
  EXPECT_TRUE(PushIdentityOf(payload, "q", second) == first);
  EXPECT_TRUE(PushIdentityOf(payload, "other", second) == second);
  const PushReceipt receipt = FindPushReceipt(payload, "q").value_or(PushReceipt());
  EXPECT_TRUE(IsRecipient(receipt, "a") && IsRecipient(receipt, "b"));
  EXPECT_FALSE(IsRecipient(receipt, "accepted") || IsRecipient(receipt, "skipped"));
}

TEST(PushReceipts, LimitsKeepTheFirstQueueAndTheLatestRecipients) {
  Provenance provenance;
  for (size_t i = 0; i <= kRecipientsMax; ++i) {
    AddPushReceipt("a", {}, DoneAtSubscriber(std::to_string(i)), &provenance);
  }
  for (const char* const queue : {"b", "c", "d", "e"}) AddPushReceipt(queue, {}, {}, &provenance);
  std::string queues;
  for (const PushReceipt& receipt : provenance.receipts) queues += receipt.queue;
  EXPECT_EQ(queues, "acde");
  EXPECT_FALSE(IsRecipient(provenance.receipts[0], "0"));
  EXPECT_TRUE(IsRecipient(provenance.receipts[0], "1"));
  EXPECT_TRUE(DecodeProvenance(EncodeProvenance(provenance)).ok());
  provenance.receipts[0].recipients.append(kRecipientBytes, 'x');
  EXPECT_FALSE(DecodeProvenance(EncodeProvenance(provenance)).ok());
}

TEST(PushReceipts, MoveWithStatusesNeedsTheirLevel) {
  const auto encoded = [](std::string_view statuses, unsigned revision) {
    return EncodeCommand(
        {{}, MoveCommand{.queue = "q", .moves = {{JobId(1), "t", statuses, revision}}}});
  };
  for (const std::string& command : {encoded("s", 3), encoded("", 3)}) {
    EXPECT_EQ(LevelOf(command), kLevelOfPushReceipts);
  }
}

}  // namespace
}  // namespace holdfast
