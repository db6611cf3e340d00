#include "rpc/reused_message.h"

#include <google/protobuf/wrappers.pb.h>

#include <cstddef>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast::rpc {
namespace {

constexpr size_t kReuseMarkBytes = 100;

ReusedMessage TakeBytesValue() {
  return ReusedMessage::Take(google::protobuf::BytesValue::default_instance());
}

std::string* TextOfReused(const ReusedMessage& message) {
  return static_cast<google::protobuf::BytesValue*>(message.get())->mutable_value();
}

// Only a message that was used before has this capacity.
bool WasReused(const ReusedMessage& message) {
  return TextOfReused(message)->capacity() >= kReuseMarkBytes;
}

void FillAndReturn(ReusedMessage* message, size_t encoded_bytes) {
  TextOfReused(*message)->assign(kReuseMarkBytes, 'x');
  message->Return(encoded_bytes);
}

// Frees the thread's spare messages, and returns their count.
size_t DrainSpareMessages() {
  size_t count = 0;
  for (size_t i = 0; i < kReusedMessagesMax; ++i) count += WasReused(TakeBytesValue()) ? 1 : 0;
  return count;
}

TEST(ReusedMessageTest, MessageComesBackEmptyAndOnlyForItsType) {
  DrainSpareMessages();
  ReusedMessage message = TakeBytesValue();
  FillAndReturn(&message, 1);
  EXPECT_EQ(message.get(), nullptr);
  const auto& other = google::protobuf::Int32Value::default_instance();
  EXPECT_EQ(ReusedMessage::Take(other).get()->GetTypeName(), other.GetTypeName());
  message = TakeBytesValue();
  EXPECT_EQ(*TextOfReused(message), "");
  EXPECT_TRUE(WasReused(message));
}

TEST(ReusedMessageTest, LargeMessageIsFreed) {
  DrainSpareMessages();
  ReusedMessage message = TakeBytesValue();
  FillAndReturn(&message, kReusedBytesMax + 1);
  EXPECT_EQ(DrainSpareMessages(), 0u);
}

TEST(ReusedMessageTest, MessageIsFreedAfterItsLifetime) {
  DrainSpareMessages();
  for (size_t bytes = 0; bytes <= kReusedLifetimeBytes; bytes += kReusedBytesMax) {
    ReusedMessage message = TakeBytesValue();
    EXPECT_EQ(WasReused(message), bytes % kReusedLifetimeBytes != 0) << bytes;
    FillAndReturn(&message, kReusedBytesMax);
  }
}

TEST(ReusedMessageTest, ThreadKeepsALimitedNumberOfEachType) {
  DrainSpareMessages();
  std::vector<ReusedMessage> messages(2 * kReusedPerTypeMax);
  for (ReusedMessage& message : messages) message = TakeBytesValue();
  for (ReusedMessage& message : messages) FillAndReturn(&message, 1);
  EXPECT_EQ(DrainSpareMessages(), kReusedPerTypeMax);
}

}  // namespace
}  // namespace holdfast::rpc
