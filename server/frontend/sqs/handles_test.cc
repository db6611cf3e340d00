#include "server/frontend/sqs/handles.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace holdfast::sqs {
namespace {

TEST(SqsHandles, ReceiptIsValidOnlyUnchangedAndInItsPlace) {
  const MessageHandles handles("cluster");
  const std::string handle =
      handles.HandleOf({{JobId(300), LeaseToken(2)}, LogTime::FromMicros(77)}, "mail");
  const Receipt read = handles.ReceiptOf(handle, "mail").value_or(Receipt());
  EXPECT_EQ(read.lease.job.value(), 300u);
  EXPECT_EQ(read.lease.token.value(), 2u);
  EXPECT_EQ(read.received.micros(), 77u);
  EXPECT_FALSE(handles.ReceiptOf(handle, "mail2"));
  EXPECT_FALSE(MessageHandles("other").ReceiptOf(handle, "mail"));
  for (size_t i = 0; i < handle.size(); ++i) {
    std::string changed = handle;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(handles.ReceiptOf(changed, "mail")) << i;
    EXPECT_FALSE(handles.ReceiptOf(handle.substr(0, i), "mail")) << i;
  }
}

// The nodes of a cluster may run two versions.
TEST(SqsHandles, FormatsNeverChange) {
  const MessageHandles handles("cluster");
  EXPECT_EQ(handles.MessageIdOf(JobId(300)), "d4192ba1-d217-4300-8a60-0956a9193dca");
  EXPECT_EQ(handles.HandleOf({{JobId(300), LeaseToken(2)}, LogTime::FromMicros(77)}, "mail"),
            "AawCAk2VhNJjYi7Dmg");
}

}  // namespace
}  // namespace holdfast::sqs
