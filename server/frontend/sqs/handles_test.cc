#include "server/frontend/sqs/handles.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "absl/strings/escaping.h"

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

TEST(SqsHandles, MoveHandleShowsTheTaskAsUuid) {
  const std::string arn = "arn:aws:sqs:r:1:dead";
  const auto handle_with = [&arn](const std::string& id) {
    return absl::Base64Escape(R"({"taskId":")" + id + R"(","sourceArn":")" + arn + R"("})");
  };
  const auto task_of = [&](const std::string& id) {
    return DecodeMoveHandle(handle_with(id)).value_or(MoveHandle()).task;
  };
  const std::string task = "0123456789abcdef";
  const std::string uuid = "01234567-89ab-cdef-8000-000000000000";
  EXPECT_EQ(EncodeMoveHandle({.task = task, .source_arn = arn}), handle_with(uuid));
  EXPECT_EQ(task_of(uuid), task);
  EXPECT_EQ(task_of(task), task);
  EXPECT_NE(task_of("01234567-89ab-cdef-8000-000000000001"), task);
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
