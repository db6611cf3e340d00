#include "rpc/reused_message.h"

#include <google/protobuf/struct.pb.h>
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

void FillAndReturn(ReusedMessage* message, size_t text_bytes = kReuseMarkBytes) {
  TextOfReused(*message)->assign(text_bytes, 'x');
  message->Weigh(message->get()->SerializeAsString());
  message->Return();
}

// Frees the thread's spare messages, and returns their count.
size_t DrainSpareMessages() {
  size_t count = 0;
  for (size_t i = 0; i < 2 * kReusedPerTypeMax; ++i) count += WasReused(TakeBytesValue()) ? 1 : 0;
  return count;
}

TEST(ReusedMessageTest, MessageComesBackEmptyAndOnlyForItsType) {
  DrainSpareMessages();
  ReusedMessage message = TakeBytesValue();
  FillAndReturn(&message);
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

TEST(ReusedMessageTest, MessageIsFreedWhenItsUsesAddUp) {
  DrainSpareMessages();
  size_t reuses = 0;
  for (int i = 0; i < 12; ++i) {
    ReusedMessage message = TakeBytesValue();
    reuses += WasReused(message) ? 1 : 0;
    FillAndReturn(&message, 500);
  }
  EXPECT_EQ(reuses, 10u);
}

// Two bytes on the wire make an element, which a cleared list keeps.
TEST(ReusedMessageTest, ShortMessageWithManyItemsIsFreed) {
  const auto& prototype = google::protobuf::ListValue::default_instance();
  std::string encoded;
  while (encoded.size() < kReusedBytesMax) encoded.append("\x0a\x00", 2);
  ReusedMessage message = ReusedMessage::Take(prototype);
  const size_t new_bytes = message.get()->SpaceUsedLong();
  ASSERT_TRUE(message.get()->ParseFromString(encoded));
  message.Weigh(encoded);
  message.Return();
  EXPECT_EQ(ReusedMessage::Take(prototype).get()->SpaceUsedLong(), new_bytes);
}

TEST(ReusedMessageTest, HeavyMessagesOfAnotherTypeDisplaceTheSpareOnes) {
  DrainSpareMessages();
  std::vector<ReusedMessage> messages(kReusedPerTypeMax);
  for (ReusedMessage& message : messages) message = TakeBytesValue();
  for (ReusedMessage& message : messages) FillAndReturn(&message, 500);
  google::protobuf::StringValue text;
  text.set_value(std::string(500, 'x'));
  for (ReusedMessage& message : messages) {
    message = ReusedMessage::Take(google::protobuf::StringValue::default_instance());
    for (int use = 0; use < 7; ++use) message.Weigh(text.SerializeAsString());
  }
  for (ReusedMessage& message : messages) message.Return();
  EXPECT_EQ(DrainSpareMessages(), 0u);
}

TEST(ReusedMessageTest, ThreadKeepsALimitedNumberOfEachType) {
  DrainSpareMessages();
  std::vector<ReusedMessage> messages(2 * kReusedPerTypeMax);
  for (ReusedMessage& message : messages) message = TakeBytesValue();
  for (ReusedMessage& message : messages) FillAndReturn(&message);
  EXPECT_EQ(DrainSpareMessages(), kReusedPerTypeMax);
}

}  // namespace
}  // namespace holdfast::rpc
