// The scan of rpc/, on the real requests of the API.

#include "rpc/message_scan.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/unknown_field_set.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast::rpc {
namespace {

namespace pb = google::protobuf;
using ScanVerdict = MessageScan::Verdict;
using std::string_literals::operator""s;

std::string WireVarint(uint64_t value) {
  if (value < 0x80) return {static_cast<char>(value)};
  return static_cast<char>(value | 0x80) + WireVarint(value >> 7);
}

std::string WireField(int number, const std::string& contents) {
  return WireVarint(static_cast<uint64_t>(number) << 3 | 2) + WireVarint(contents.size()) +
         contents;
}

std::string WireTimes(size_t count, const std::string& unit) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += unit;
  return all;
}

TEST(MessageScanTest, CountsEverythingThatAllocates) {
  const pb::Descriptor* const enqueue = v1::EnqueueRequest::descriptor();
  const pb::Descriptor* const ids = v1::DeleteJobsRequest::descriptor();
  const struct {
    const char* name;
    const pb::Descriptor* type;
    std::string bytes;
    size_t items;
  } cases[] = {
      {"nothing", enqueue, "", 0},
      {"a string that replaces itself", enqueue, WireTimes(5, WireField(1, "q")), 0},
      {"messages", enqueue, WireTimes(5, WireField(2, "")), 5},
      {"a body that looks like items", enqueue, WireField(2, WireField(1, "\x7b\x7c\x7b\x7c")), 1},
      {"pairs", enqueue, WireField(2, WireTimes(5, WireField(6, WireField(1, "k")))), 6},
      {"a message that merges", enqueue, WireTimes(5, WireField(4, "\x08\x01")), 5},
      {"unknown fields", enqueue, "\x78\x01\x7d####\x79########"s + WireField(900, "x"), 4},
      {"a known number with another type", enqueue, "\x08\x01\x10\x01", 2},
      {"groups", enqueue, "\x7b\x7b\x78\x01\x7c\x12\x00\x7c"s, 4},
      {"a tag with excess bits", enqueue, "\x92\x80\x80\x80\x70\x02\x78\x01", 2},
      {"packed and single numbers", ids, WireField(1, "\x01\x80\x01\x03") + "\x08\x07", 4},
      {"strings", v1::ReserveRequest::descriptor(), WireTimes(5, WireField(1, "")), 5},
      {"paths", v1::UpdateQueueRequest::descriptor(), WireField(2, WireTimes(5, "\x0a\x00"s)), 6},
      {"switches of a oneof", v1::Settlement::descriptor(), WireTimes(3, "\x12\x00\x1a\x00"s), 6},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(each.name);
    const MessageScan scan = ScanMessage(*each.type, each.bytes, each.items);
    EXPECT_EQ(scan.verdict, ScanVerdict::kFits);
    EXPECT_EQ(scan.items, each.items);
    if (each.items == 0) continue;
    EXPECT_EQ(ScanMessage(*each.type, each.bytes, each.items - 1).verdict,
              ScanVerdict::kTooManyItems);
  }
}

TEST(MessageScanTest, NestingIsLimitedAsInProtobuf) {
  std::string lists;
  for (int depth = 1; depth <= 102; ++depth) {
    const std::string groups = WireTimes(depth, "\x7b") + WireTimes(depth, "\x7c");
    const ScanVerdict expected = depth <= 100 ? ScanVerdict::kFits : ScanVerdict::kMalformed;
    EXPECT_EQ(v1::Lease().ParseFromString(groups), depth <= 100);
    EXPECT_EQ(ScanMessage(*v1::Lease::descriptor(), groups).verdict, expected) << depth;
    // A ListValue contains Values, and a Value contains a ListValue.
    const bool is_list = depth % 2 == 1;
    lists = WireField(is_list ? 1 : 6, lists);
    const pb::Descriptor* const type =
        is_list ? pb::ListValue::descriptor() : pb::Value::descriptor();
    EXPECT_EQ(ScanMessage(*type, lists).verdict, expected) << depth;
  }
}

TEST(MessageScanTest, FindsTheFieldsAroundTheExcessItem) {
  const std::string bytes = WireField(2, "") + WireField(2, WireTimes(20, WireField(6, ""))) +
                            "\x7b\x12\x00\x7c"s + WireField(2, "");
  std::string found;
  for (const ItemStep& step : FindExcessItem(*v1::EnqueueRequest::descriptor(), bytes, 10)) {
    absl::StrAppend(&found, step.field->name(), " ", step.index, "/", step.count, " ");
  }
  EXPECT_EQ(found, "jobs 1/3 attributes 8/20 ");
  EXPECT_TRUE(FindExcessItem(*v1::EnqueueRequest::descriptor(), bytes, 100).empty());
}

// Any fields of the type in any order, with repeats, other wire types and unknown numbers.
std::string RandomWireMessage(const pb::Descriptor& type, Prng* random) {
  std::string bytes;
  for (uint64_t left = random->Below(6); left > 0; --left) {
    const auto number = static_cast<int>(random->Between(1, type.field_count() + 1));
    const pb::FieldDescriptor* const field = type.FindFieldByNumber(number);
    const auto tag = [number](uint64_t wire_type) {
      return WireVarint(static_cast<uint64_t>(number) << 3 | wire_type);
    };
    std::string one;
    if (random->Chance(1, 10)) {
      one = tag(3) + tag(5) + "1234" + tag(1) + "12345678" + tag(4);
    } else if (field != nullptr && field->message_type() != nullptr) {
      one = WireField(number, RandomWireMessage(*field->message_type(), random));
    } else if (random->Chance(1, 2)) {
      one = WireField(number, std::string(random->Below(40), 'x'));
    } else {
      one = tag(0) + WireVarint(random->Next() >> random->Below(64));
    }
    bytes += WireTimes(one.size() < 50 && random->Chance(1, 8) ? random->Below(40) : 1, one);
  }
  return bytes;
}

size_t ParsedUnknownItems(const pb::UnknownFieldSet& fields) {
  auto items = static_cast<size_t>(fields.field_count());
  for (int i = 0; i < fields.field_count(); ++i) {
    if (fields.field(i).type() == pb::UnknownField::TYPE_GROUP) {
      items += ParsedUnknownItems(fields.field(i).group());
    }
  }
  return items;
}

size_t ParsedItems(const pb::Message& message) {
  const pb::Reflection& reflection = *message.GetReflection();
  size_t items = ParsedUnknownItems(reflection.GetUnknownFields(message));
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const pb::FieldDescriptor* const field : fields) {
    const bool is_message = field->message_type() != nullptr;
    if (!field->is_repeated()) {
      if (is_message) items += 1 + ParsedItems(reflection.GetMessage(message, field));
      continue;
    }
    const int count = reflection.FieldSize(message, field);
    items += static_cast<size_t>(count);
    for (int i = 0; is_message && i < count; ++i) {
      items += ParsedItems(reflection.GetRepeatedMessage(message, field, i));
    }
  }
  return items;
}

TEST(MessageScanTest, AgreesWithProtobufOnRandomAndDamagedRequests) {
  constexpr uint64_t kSeed = 1;
  constexpr int kRounds = 10'000;
  SCOPED_TRACE(absl::StrCat("seed ", kSeed));
  const pb::LogSilencer silence;  // about strings that are not UTF-8
  const pb::ServiceDescriptor& service = *v1::ReserveRequest::descriptor()->file()->service(0);
  Prng random(kSeed);
  int parsed = 0;
  int malformed = 0;
  for (int round = 0; round < kRounds; ++round) {
    const pb::Descriptor& type =
        *service.method(static_cast<int>(random.Below(service.method_count())))->input_type();
    std::string bytes = RandomWireMessage(type, &random);
    if (!bytes.empty() && random.Chance(1, 2)) {
      bytes[random.Below(bytes.size())] = static_cast<char>(random.Next());
    }
    const MessageScan scan = ScanMessage(type, bytes, SIZE_MAX);
    const std::unique_ptr<pb::Message> message(
        pb::MessageFactory::generated_factory()->GetPrototype(&type)->New());
    if (scan.verdict == ScanVerdict::kMalformed) ++malformed;
    if (!message->ParseFromString(bytes)) continue;
    ++parsed;
    ASSERT_EQ(scan.verdict, ScanVerdict::kFits) << "round " << round;
    ASSERT_LE(message->SpaceUsedLong(), scan.item_bytes + 2 * bytes.size() + 1024) << round;
    // Protobuf's own encoding has no occurrences that merge, so its count is exact.
    const size_t items = ParsedItems(*message);
    ASSERT_GE(scan.items, items) << "round " << round;
    ASSERT_EQ(ScanMessage(type, message->SerializeAsString(), SIZE_MAX).items, items) << round;
  }
  EXPECT_GT(parsed, kRounds / 2);
  EXPECT_GT(malformed, kRounds / 20);
}

}  // namespace
}  // namespace holdfast::rpc
