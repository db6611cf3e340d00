#include "tests/fuzz/message_maker.h"

#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <array>
#include <limits>

#include "absl/strings/str_cat.h"

namespace holdfast::testing {
namespace {

namespace pb = google::protobuf;

// Of a text in bytes or a field in elements, unless it is to be too large for a message.
constexpr uint64_t kSizeMax = 70'000;
// Lists within lists multiply, so they stop growing once a message takes this much memory. It is
// twice a server's limit, so that some messages are still too large.
constexpr uint64_t kMemoryBytesMax = 32 << 20;
// The memory of a value, roughly, apart from its text.
constexpr uint64_t kValueBytes = 100;

bool TakesRequestId(const pb::Message& message) {
  return message.GetDescriptor()->FindFieldByName("request_id") != nullptr;
}

bool HasRequestId(const pb::Message& message) {
  return TakesRequestId(message) &&
         message.GetReflection()->HasField(message,
                                           message.GetDescriptor()->FindFieldByName("request_id"));
}

}  // namespace

std::unique_ptr<pb::Message> MessageMaker::Make(const Method& method, int position) {
  position_ = position;
  bytes_ = 0;
  const uint64_t kind = prng_.Below(20);
  wrong_per_mille_ = kind < 14 ? 0 : kind < 19 ? 40 : 400;
  std::unique_ptr<Message> message = api_->NewMessage(method.input);
  if (prng_.Chance(1, 4) && seen_->Fill(message.get(), &prng_)) {
    for (uint64_t changes = prng_.Below(3); changes > 0; --changes) Vary(message.get());
  } else {
    message->Clear();
    Fill(message.get());
  }
  return message;
}

bool MessageMaker::Wanted(const Field* field) {
  const FieldGuide& guide = api_->GuideTo(field);
  if (guide.first_message_only) return (position_ == 0) != Wrong();
  if (guide.required || field->containing_type()->options().map_entry()) return !Wrong();
  return prng_.Chance(field->is_repeated() ? 2 : 1, 3);
}

void MessageMaker::Fill(Message* message) {
  const pb::Descriptor* const type = message->GetDescriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    const Field* field = type->field(i);
    const pb::OneofDescriptor* const oneof = field->real_containing_oneof();
    if (oneof != nullptr) {
      if (field != oneof->field(0) || Wrong()) continue;
      field = oneof->field(static_cast<int>(prng_.Below(oneof->field_count())));
    } else if (!Wanted(field)) {
      continue;
    }
    FillField(message, field);
  }
  // The one rule of this API that joins two fields of all commands.
  const Field* const lifetime = type->FindFieldByName("request_id_lifetime");
  if (lifetime != nullptr && !HasRequestId(*message) && !Wrong()) {
    message->GetReflection()->ClearField(message, lifetime);
  }
}

void MessageMaker::FillField(Message* message, const Field* field) {
  if (!field->is_repeated()) return PutValue(message, field);
  uint64_t count = Count(api_->GuideTo(field));
  for (; count > 0 && bytes_ < kMemoryBytesMax; --count) PutValue(message, field);
}

void MessageMaker::PutValue(Message* message, const Field* field) {
  const pb::Reflection* const to = message->GetReflection();
  const bool add = field->is_repeated();
  bytes_ += kValueBytes;
  switch (field->cpp_type()) {
    case Field::CPPTYPE_MESSAGE:
      return FillPart(add ? to->AddMessage(message, field) : to->MutableMessage(message, field),
                      field, *message);
    case Field::CPPTYPE_STRING: {
      std::string text = field->type() == Field::TYPE_BYTES ? Body() : Text(field);
      bytes_ += text.size();
      return add ? to->AddString(message, field, std::move(text))
                 : to->SetString(message, field, std::move(text));
    }
    case Field::CPPTYPE_ENUM:
      return add ? to->AddEnumValue(message, field, EnumValue(field))
                 : to->SetEnumValue(message, field, EnumValue(field));
    case Field::CPPTYPE_BOOL:
      return add ? to->AddBool(message, field, prng_.Chance(1, 2))
                 : to->SetBool(message, field, prng_.Chance(1, 2));
    case Field::CPPTYPE_UINT64:
      return add ? to->AddUInt64(message, field, Number(field))
                 : to->SetUInt64(message, field, Number(field));
    case Field::CPPTYPE_UINT32: {
      const auto number = static_cast<uint32_t>(Number(field));
      return add ? to->AddUInt32(message, field, number) : to->SetUInt32(message, field, number);
    }
    case Field::CPPTYPE_INT64: {
      const auto number = static_cast<int64_t>(Number(field));
      return add ? to->AddInt64(message, field, number) : to->SetInt64(message, field, number);
    }
    case Field::CPPTYPE_INT32: {
      const auto number = static_cast<int32_t>(Number(field));
      return add ? to->AddInt32(message, field, number) : to->SetInt32(message, field, number);
    }
    case Field::CPPTYPE_DOUBLE: {
      const auto number = static_cast<double>(Number(field));
      return add ? to->AddDouble(message, field, number) : to->SetDouble(message, field, number);
    }
    case Field::CPPTYPE_FLOAT: {
      const auto number = static_cast<float>(Number(field));
      return add ? to->AddFloat(message, field, number) : to->SetFloat(message, field, number);
    }
  }
}

void MessageMaker::FillPart(Message* part, const Field* field, const Message& whole) {
  const std::string& type = part->GetDescriptor()->full_name();
  if (type == "google.protobuf.Duration") return FillDuration(part, api_->GuideTo(field));
  if (type == "google.protobuf.FieldMask") return FillMask(part, whole);
  // Leases and the like are worth most as they were received; requests are mostly to be new.
  const uint64_t quarters = TakesRequestId(*part) ? 1 : 3;
  if (prng_.Chance(quarters, 4) && seen_->Fill(part, &prng_)) {
    bytes_ += part->SpaceUsedLong();
    if (prng_.Chance(1, 8)) Vary(part);
    return;
  }
  part->Clear();
  Fill(part);
  // The jobs of an EnqueueMany may name no queue but the request's.
  if (type == "holdfast.basic.v1.EnqueueRequest" && !Wrong()) {
    part->GetReflection()->ClearField(part, part->GetDescriptor()->FindFieldByName("queue"));
  }
}

void MessageMaker::FillDuration(Message* duration, const FieldGuide& guide) {
  const FieldGuide::Range range = guide.range.value_or(FieldGuide::Range{.high = 10'000'000});
  // Mostly 1 ms to 2 s, so that leases, delays and pauses end during the run.
  auto micros =
      static_cast<int64_t>(std::clamp(uint64_t{1000} << prng_.Below(12), range.low, range.high));
  if (prng_.Chance(1, 12)) {
    micros = static_cast<int64_t>(prng_.Chance(1, 2) ? range.low : range.high);
  }
  if (Wrong()) {
    const std::array<int64_t, 5> wrong = {static_cast<int64_t>(range.low) - 1,
                                          static_cast<int64_t>(range.high) + 1, -1, 0,
                                          std::numeric_limits<int64_t>::max()};
    micros = wrong[prng_.Below(wrong.size())];
  }
  int64_t seconds = micros / 1'000'000;
  auto nanos = static_cast<int32_t>(micros % 1'000'000 * 1000);
  if (Wrong()) nanos = prng_.Chance(1, 2) ? 1'000'000'000 : -nanos - 1;
  if (Wrong()) seconds = std::numeric_limits<int64_t>::max();
  const pb::Descriptor* const type = duration->GetDescriptor();
  duration->GetReflection()->SetInt64(duration, type->FindFieldByName("seconds"), seconds);
  duration->GetReflection()->SetInt32(duration, type->FindFieldByName("nanos"), nanos);
}

void MessageMaker::FillMask(Message* mask, const Message& whole) {
  // The paths are the fields of a message beside the mask.
  const pb::Descriptor* const type = whole.GetDescriptor();
  const pb::Descriptor* masked = type;
  for (int i = 0; i < type->field_count(); ++i) {
    const pb::Descriptor* const part = type->field(i)->message_type();
    if (part != nullptr && part != mask->GetDescriptor()) masked = part;
  }
  const Field* const paths = mask->GetDescriptor()->FindFieldByName("paths");
  for (uint64_t count = prng_.Below(4); count > 0; --count) {
    std::string path = masked->field(static_cast<int>(prng_.Below(masked->field_count())))->name();
    if (prng_.Chance(1, 10)) path = "*";
    if (Wrong()) path = WrongText({});
    mask->GetReflection()->AddString(mask, paths, path);
  }
}

void MessageMaker::Vary(Message* message) {
  const pb::Descriptor* const type = message->GetDescriptor();
  if (type->field_count() == 0) return;
  const Field* const field = type->field(static_cast<int>(prng_.Below(type->field_count())));
  if (field->name() == "request_id") return;
  const pb::Reflection* const reflection = message->GetReflection();
  if (field->is_repeated()) {
    if (reflection->FieldSize(*message, field) > 0 && prng_.Chance(1, 2)) {
      reflection->RemoveLast(message, field);
    } else {
      PutValue(message, field);
    }
  } else if (field->message_type() != nullptr && reflection->HasField(*message, field) &&
             prng_.Chance(1, 2)) {
    Vary(reflection->MutableMessage(message, field));
  } else {
    reflection->ClearField(message, field);
    if (prng_.Chance(3, 4)) PutValue(message, field);
  }
}

uint64_t MessageMaker::Count(const FieldGuide& guide) {
  FieldGuide::Range range = guide.range.value_or(FieldGuide::Range{.high = 30});
  range.high = std::min(range.high, kSizeMax);
  if (Wrong()) return prng_.Chance(1, 2) ? range.high + 1 : 0;
  if (prng_.Chance(1, 50)) return range.high;
  return std::min(range.high, range.low + prng_.Below(4));
}

uint64_t MessageMaker::Number(const Field* field) {
  const FieldGuide& guide = api_->GuideTo(field);
  if (Wrong()) {
    if (guide.range.has_value() && prng_.Chance(1, 2)) {
      return prng_.Chance(1, 2) ? guide.range->low - 1 : guide.range->high + 1;
    }
    // Around the largest number of each size, and the largest that a double holds exactly.
    constexpr std::array<int, 5> kBits = {31, 32, 53, 63, 64};
    const int bits = kBits[prng_.Below(kBits.size())];
    return (bits == 64 ? 0 : uint64_t{1} << bits) + prng_.Below(3) - 1;
  }
  if (prng_.Chance(3, 4)) {
    const auto seen = seen_->Number(SeenValues::Topic(field), &prng_);
    if (seen.has_value()) return *seen;
  }
  if (!guide.range.has_value()) return prng_.Below(10);
  if (prng_.Chance(1, 20)) return guide.range->high - prng_.Below(2);
  // Mostly small, but not always too small to be of use, as a limit of bytes would be.
  const uint64_t width = uint64_t{1} << prng_.Below(16);
  return std::min(guide.range->high, guide.range->low + prng_.Below(width));
}

int MessageMaker::EnumValue(const Field* field) {
  const pb::EnumDescriptor* const type = field->enum_type();
  if (Wrong()) return static_cast<int>(prng_.Below(100));
  return type->value(static_cast<int>(prng_.Below(type->value_count())))->number();
}

std::string MessageMaker::Text(const Field* field) {
  const FieldGuide& guide = api_->GuideTo(field);
  if (Wrong()) return WrongText(guide);
  const std::string topic = SeenValues::Topic(field);
  const bool request_id = topic == "request_id";
  // A new request id for most requests, or nothing would be executed any more.
  if (request_id && prng_.Chance(3, 4)) return absl::StrCat(name_, "-", ++request_ids_);
  // An invented one fails the whole request. One with another digit may get past its parser.
  const bool is_issued = topic == "call" || topic == "lease" || topic == "job_id";
  if (is_issued || prng_.Chance(2, 3)) {
    std::optional<std::string> seen = seen_->Text(topic, &prng_);
    if (is_issued && seen.has_value() && prng_.Chance(1, 8)) {
      (*seen)[prng_.Below(seen->size())] = static_cast<char>('0' + prng_.Below(10));
    }
    if (seen.has_value()) return *std::move(seen);
  }
  if (guide.range.has_value() && prng_.Chance(1, 50)) {
    return std::string(std::min(guide.range->high, kSizeMax), 'x');
  }
  // Few different words, so that calls meet on the same queue or key.
  return absl::StrCat(topic, prng_.Below(6));
}

std::string MessageMaker::WrongText(const FieldGuide& guide) {
  // Around the bounds that texts of this API have.
  constexpr std::array<uint64_t, 6> kSizes = {0, 128, 200, 255, 16384, kSizeMax};
  switch (prng_.Below(4)) {
    case 0:  // not UTF-8, such as a binary UUID
      return std::string(16, static_cast<char>(prng_.Between(0x80, 0xff)));
    case 1:
      return std::string("a\0\n\x1b[31m\"%s{}", 13);
    case 2:
      return std::string(guide.range.has_value() ? std::min(guide.range->high, kSizeMax) + 1 : 129,
                         'x');
    default:
      return std::string(kSizes[prng_.Below(kSizes.size())] + prng_.Below(2), 'x');
  }
}

std::string MessageMaker::Body() {
  // Around the largest body and the largest message of a server that was not configured.
  constexpr size_t kBodyMax = 1 << 20;
  constexpr size_t kMessageMax = 16 << 20;
  size_t size = prng_.Below(100);
  if (prng_.Chance(1, 500)) size = prng_.Below(100'000);
  if (Wrong() && prng_.Chance(1, 10)) size = kBodyMax - 1 + prng_.Below(3);
  if (Wrong() && prng_.Chance(1, 100)) size = kMessageMax - 100 + prng_.Below(200);
  return std::string(size, static_cast<char>('a' + prng_.Below(26)));
}

}  // namespace holdfast::testing
