// On valid JSON, our reader and protobuf's give the same message, for every method of the API.
// Our writer and protobuf's give the same text.

#include <google/protobuf/any.pb.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "proto/holdfast/auth/v1/auth.pb.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/frontend/json/json_request.h"
#include "server/frontend/json/json_response.h"

namespace holdfast {
namespace {

namespace pb = google::protobuf;

std::string RandomJsonText(Prng* prng) {
  const std::string pieces[] = {
      "a", "null", " ",      "\"", "\\", "/",    "\n", std::string(1, '\0'), "é",
      "😀", "<",    "\u2028", "]",  "{",  "\x7f", ",",  std::string(200, 'x')};
  std::string text;
  for (uint64_t i = prng->Below(6); i > 0; --i) text += pieces[prng->Below(std::size(pieces))];
  return text;
}

// Of any length, with the extremes more often than chance would give them.
uint64_t RandomJsonBits(Prng* prng) {
  return (prng->Chance(1, 8) ? ~uint64_t{0} : prng->Next()) >> (prng->Below(9) * 8 % 64);
}

void FillRandomly(Prng* prng, pb::Message* message);

void AddRandomValue(Prng* prng, const pb::FieldDescriptor* field, pb::Message* message) {
  using Reflection = pb::Reflection;
  const Reflection& reflection = *message->GetReflection();
  const auto put = [&](auto set, auto add, auto value) {
    (reflection.*(field->is_repeated() ? add : set))(message, field, value);
  };
  const uint64_t bits = RandomJsonBits(prng);
  switch (field->cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_UINT32:
      return put(&Reflection::SetUInt32, &Reflection::AddUInt32, static_cast<uint32_t>(bits));
    case pb::FieldDescriptor::CPPTYPE_UINT64:
      return put(&Reflection::SetUInt64, &Reflection::AddUInt64, bits);
    case pb::FieldDescriptor::CPPTYPE_INT32:
      return put(&Reflection::SetInt32, &Reflection::AddInt32, static_cast<int32_t>(bits));
    case pb::FieldDescriptor::CPPTYPE_INT64:
      return put(&Reflection::SetInt64, &Reflection::AddInt64, static_cast<int64_t>(bits));
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
      return put(&Reflection::SetFloat, &Reflection::AddFloat, static_cast<float>(bits) / 7);
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
      return put(&Reflection::SetDouble, &Reflection::AddDouble, static_cast<double>(bits) / -7);
    case pb::FieldDescriptor::CPPTYPE_BOOL:
      return put(&Reflection::SetBool, &Reflection::AddBool, prng->Chance(1, 2));
    case pb::FieldDescriptor::CPPTYPE_ENUM:
      return put(&Reflection::SetEnumValue, &Reflection::AddEnumValue,
                 static_cast<int>(prng->Below(9)) - 1);
    case pb::FieldDescriptor::CPPTYPE_STRING: {
      std::string text = RandomJsonText(prng);
      if (field->type() == pb::FieldDescriptor::TYPE_BYTES) text += "\xff\xfb\xfe";
      // The keys of a map must differ.
      if (field == field->containing_type()->map_key()) absl::StrAppend(&text, prng->Next());
      return put(&Reflection::SetString, &Reflection::AddString, text);
    }
    case pb::FieldDescriptor::CPPTYPE_MESSAGE:
      return FillRandomly(prng, field->is_repeated() ? reflection.AddMessage(message, field)
                                                     : reflection.MutableMessage(message, field));
    default:
      FAIL() << "this test has no values for " << field->full_name();
  }
}

void FillRandomly(Prng* prng, pb::Message* message) {
  const pb::Descriptor& type = *message->GetDescriptor();
  const pb::Reflection& reflection = *message->GetReflection();
  if (type.name() == "FieldMask") {
    for (const char* const path : {"ttl", "retry_policy.max_attempts", "*"}) {
      if (prng->Chance(1, 2)) reflection.AddString(message, type.field(0), path);
    }
  } else if (type.name() == "Any") {
    const pb::Message* const details[] = {&google::rpc::ErrorInfo::default_instance(),
                                          &google::rpc::RetryInfo::default_instance(),
                                          &google::rpc::BadRequest::default_instance()};
    const std::unique_ptr<pb::Message> detail(details[prng->Below(std::size(details))]->New());
    FillRandomly(prng, detail.get());
    static_cast<pb::Any*>(message)->PackFrom(*detail);
  } else if (type.name() == "Duration" || type.name() == "Timestamp") {
    const int sign = prng->Chance(1, 4) ? -1 : 1;
    const auto seconds = static_cast<int64_t>(RandomJsonBits(prng) % 60'000'000'000);
    auto nanos = static_cast<int32_t>(RandomJsonBits(prng) % 1'000'000'000);
    if (prng->Chance(1, 2)) nanos -= nanos % (prng->Chance(1, 2) ? 1000 : 1'000'000);
    reflection.SetInt64(message, type.field(0), sign * seconds);
    reflection.SetInt32(message, type.field(1), type.name() == "Duration" ? sign * nanos : nanos);
  } else {
    for (int i = 0; i < type.field_count(); ++i) {
      const uint64_t values = type.map_key() != nullptr ? 1 : prng->Below(4);
      for (uint64_t n = 0; n < values; ++n) AddRandomValue(prng, type.field(i), message);
    }
  }
}

void ExpectReadersAgree(const pb::Descriptor& type, uint64_t seed) {
  Prng prng(seed);
  const pb::Message& prototype = *pb::MessageFactory::generated_factory()->GetPrototype(&type);
  const std::unique_ptr<pb::Message> sent(prototype.New());
  FillRandomly(&prng, sent.get());
  pb::util::JsonPrintOptions options;
  options.add_whitespace = prng.Chance(1, 2);
  options.always_print_enums_as_ints = prng.Chance(1, 2);
  options.always_print_primitive_fields = prng.Chance(1, 2);
  options.preserve_proto_field_names = prng.Chance(1, 2);
  std::string json;
  ASSERT_TRUE(pb::util::MessageToJsonString(*sent, &json, options).ok()) << seed;
  SCOPED_TRACE(absl::StrCat("seed ", seed, ", ", type.name(), ": ", json));

  const std::unique_ptr<pb::Message> theirs(prototype.New());
  ASSERT_TRUE(pb::util::JsonStringToMessage(json, theirs.get()).ok());
  std::string encoded;
  const Violation violation = EncodeJsonRequest(type, json, &encoded);
  ASSERT_EQ(violation, nullptr) << violation->field << ": " << violation->description;
  const std::unique_ptr<pb::Message> ours(prototype.New());
  ASSERT_TRUE(ours->ParseFromString(encoded));
  ASSERT_TRUE(pb::util::MessageDifferencer::Equals(*ours, *theirs))
      << ours->DebugString() << "differs from\n"
      << theirs->DebugString();
}

std::vector<const pb::MethodDescriptor*> MethodsOfJsonApi() {
  std::vector<const pb::MethodDescriptor*> methods;
  for (const pb::Descriptor* const member :
       {v1::ReserveRequest::descriptor(), v1::GetClusterRequest::descriptor(),
        auth::v1::Token::descriptor(), manage::v1::Task::descriptor(),
        schedule::v1::Timing::descriptor(), push::v1::Subscriber::descriptor(),
        placement::v1::ShardMove::descriptor()}) {
    const pb::FileDescriptor& file = *member->file();
    EXPECT_GT(file.service_count(), 0) << file.name();
    for (int s = 0; s < file.service_count(); ++s) {
      for (int m = 0; m < file.service(s)->method_count(); ++m)
        methods.push_back(file.service(s)->method(m));
    }
  }
  return methods;
}

TEST(JsonRequestProperty, AgreesWithProtobufOnValidJson) {
  constexpr int kRequestsPerMethod = 40;
  uint64_t seed = 0;
  for (const pb::MethodDescriptor* const method : MethodsOfJsonApi()) {
    for (int i = 0; i < kRequestsPerMethod; ++i) {
      ASSERT_NO_FATAL_FAILURE(ExpectReadersAgree(*method->input_type(), ++seed));
    }
  }
}

void ExpectWritersAgree(const pb::Message& message) {
  pb::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  std::string theirs;
  const bool has_form = pb::util::MessageToJsonString(message, &theirs, options).ok();
  std::string ours;
  ASSERT_EQ(AppendJsonResponse(message, BodyFormat::kBase64, &ours).ok(), has_form);
  if (!has_form || ours == theirs) return;
  // Only protobuf writes an empty list of CallWarning.
  absl::StrReplaceAll({{R"(,"warnings":[])", ""}, {R"({"warnings":[]})", "{}"}}, &theirs);
  if (ours == theirs) return;
  const auto same = static_cast<size_t>(std::ranges::mismatch(ours, theirs).in1 - ours.begin());
  const size_t begin = same - std::min<size_t>(same, 100);
  FAIL() << ours.substr(begin, 300) << "\ndiffers from\n" << theirs.substr(begin, 300);
}

TEST(JsonResponseProperty, WritesTheSameBytesAsProtobuf) {
  constexpr int kResponsesPerType = 12;
  std::vector<const pb::Descriptor*> types = {google::rpc::Status::descriptor()};
  for (const auto* const method : MethodsOfJsonApi()) types.push_back(method->output_type());
  uint64_t seed = 0;
  for (const pb::Descriptor* const type : types) {
    for (int i = 0; i < kResponsesPerType; ++i) {
      Prng prng(++seed);
      SCOPED_TRACE(absl::StrCat("seed ", seed, ", ", type->name()));
      const std::unique_ptr<pb::Message> message(
          pb::MessageFactory::generated_factory()->GetPrototype(type)->New());
      if (i > 0) FillRandomly(&prng, message.get());
      // Reflection fills a map as a list, which has another order.
      ASSERT_TRUE(message->ParseFromString(message->SerializeAsString()));
      ASSERT_NO_FATAL_FAILURE(ExpectWritersAgree(*message));
    }
  }
}

TEST(JsonResponseProperty, AgreesWithProtobufOnEveryAsciiCharacterAndAtTheEndsOfTime) {
  for (int c = 0; c < 128; ++c) {
    v1::Job job;
    job.set_queue(std::string(1, static_cast<char>(c)));
    ExpectWritersAgree(job);
  }
  for (const int64_t seconds : {int64_t{0}, int64_t{951'782'400}, int64_t{253'402'300'799},
                                int64_t{253'402'300'800}, std::numeric_limits<int64_t>::max()}) {
    v1::NodeInfo info;
    info.mutable_start_time()->set_seconds(seconds);
    ExpectWritersAgree(info);
    google::rpc::RetryInfo retry;
    retry.mutable_retry_delay()->set_seconds(seconds);
    ExpectWritersAgree(retry);
  }
}

}  // namespace
}  // namespace holdfast
