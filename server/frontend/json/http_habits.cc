#include "server/frontend/json/http_habits.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "proto/google/rpc/status.pb.h"
#include "proto/holdfast/v1/job.pb.h"
#include "server/api/wire_fields.h"

namespace holdfast {
namespace {

// The last value of a text field of the message itself.
std::string TextInEncoded(int field_number, const std::string& encoded) {
  using google::protobuf::internal::WireFormatLite;
  const uint32_t wanted =
      WireFormatLite::MakeTag(field_number, WireFormatLite::WIRETYPE_LENGTH_DELIMITED);
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(encoded.data()),
                                            static_cast<int>(encoded.size()));
  std::string text;
  for (uint32_t tag = in.ReadTag(); tag != 0; tag = in.ReadTag()) {
    const bool is_read =
        tag == wanted ? WireFormatLite::ReadBytes(&in, &text) : WireFormatLite::SkipField(&in, tag);
    if (!is_read) break;
  }
  return text;
}

void AppendWarningsToError(const google::protobuf::Message& response, google::rpc::Status* error) {
  const auto* const field = response.GetDescriptor()->FindFieldByName("warnings");
  if (field == nullptr || field->message_type() != v1::CallWarning::descriptor()) return;
  const google::protobuf::Reflection& reflection = *response.GetReflection();
  for (int i = 0; i < reflection.FieldSize(response, field); ++i) {
    const auto& warning =
        static_cast<const v1::CallWarning&>(reflection.GetRepeatedMessage(response, field, i));
    absl::StrAppend(error->mutable_message(), " ", warning.message(), " [", warning.code(), "]");
  }
}

}  // namespace

Violation UseIdempotencyKey(const google::protobuf::Descriptor& type, std::string_view key,
                            std::string* encoded) {
  const auto* const field = type.FindFieldByName("request_id");
  if (field == nullptr) return nullptr;
  if (const std::string id = TextInEncoded(field->number(), *encoded); !id.empty() && id != key) {
    return MakeViolation("request_id",
                         "differs from the header Idempotency-Key; send only one of them");
  }
  AppendFieldStart(field->number(), key.size(), encoded);
  encoded->append(key);
  return nullptr;
}

grpc::Status StatusOfItems(const google::protobuf::Message& response) {
  const auto* const results = response.GetDescriptor()->FindFieldByName("results");
  if (results == nullptr || !results->is_repeated() || results->message_type() == nullptr)
    return {};
  const auto* const error = results->message_type()->FindFieldByName("error");
  if (error == nullptr || error->message_type() != google::rpc::Status::descriptor()) return {};
  const google::protobuf::Reflection& reflection = *response.GetReflection();
  const google::protobuf::Message* first = nullptr;
  for (int i = 0; i < reflection.FieldSize(response, results); ++i) {
    const google::protobuf::Message& item = reflection.GetRepeatedMessage(response, results, i);
    if (!item.GetReflection()->HasField(item, error)) return {};
    if (first == nullptr) first = &item.GetReflection()->GetMessage(item, error);
  }
  if (first == nullptr) return {};
  google::rpc::Status status = *static_cast<const google::rpc::Status*>(first);
  AppendWarningsToError(response, &status);
  return {static_cast<grpc::StatusCode>(status.code()), status.message(),
          status.SerializeAsString()};
}

}  // namespace holdfast
