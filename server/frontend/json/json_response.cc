#include "server/frontend/json/json_response.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/type.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <google/protobuf/wrappers.pb.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/civil_time.h"
#include "proto/holdfast/v1/job.pb.h"
#include "server/frontend/json/json_scalars.h"

namespace holdfast {
namespace {

namespace pb = google::protobuf;

constexpr char kTypeUrlHost[] = "type.googleapis.com";
// The last second of the year 9999. Every duration up to it is valid too.
constexpr int64_t kJsonSecondsMax = 253'402'300'799;

// Protobuf would describe every type of a message again for each conversion, which takes longer
// than the conversion. Only types that exist are kept, so clients cannot make it grow. Thread-safe.
class CachedTypes final : public pb::util::TypeResolver {
 public:
  pb::util::Status ResolveMessageType(const std::string& url, pb::Type* type) override {
    absl::MutexLock lock(&mutex_);
    return Resolve(&TypeResolver::ResolveMessageType, url, &messages_, type);
  }
  pb::util::Status ResolveEnumType(const std::string& url, pb::Enum* type) override {
    absl::MutexLock lock(&mutex_);
    return Resolve(&TypeResolver::ResolveEnumType, url, &enums_, type);
  }

 private:
  template <class Method, class Type>
  pb::util::Status Resolve(Method describe, const std::string& url,
                           std::map<std::string, Type>* cache, Type* type) {
    if (const auto known = cache->find(url); known != cache->end()) {
      *type = known->second;
      return {};
    }
    const pb::util::Status status = (*pool_.*describe)(url, type);
    if (status.ok()) cache->emplace(url, *type);
    return status;
  }

  const std::unique_ptr<TypeResolver> pool_{pb::util::NewTypeResolverForDescriptorPool(
      kTypeUrlHost, pb::DescriptorPool::generated_pool())};
  absl::Mutex mutex_;
  std::map<std::string, pb::Type> messages_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, pb::Enum> enums_ ABSL_GUARDED_BY(mutex_);
};

// Protobuf's printer, for the rare values.
absl::Status AppendByProtobuf(const pb::Descriptor& type, const std::string& encoded,
                              std::string* out) {
  static auto* const types = new CachedTypes;
  pb::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto status = pb::util::BinaryToJsonString(
      types, absl::StrCat(kTypeUrlHost, "/", type.full_name()), encoded, &json, options);
  out->append(json);
  return status.ok() ? absl::OkStatus() : absl::InternalError(status.ToString());
}

// The format for a bytes field. The start of a body may be JSON with another meaning: 12 of 1234.
// So may a result that is text.
BodyFormat FormatOfBytes(const pb::Message& message, int field_number, BodyFormat asked) {
  if (asked == BodyFormat::kBase64) return asked;
  const pb::Descriptor* const type = message.GetDescriptor();
  if (type == v1::JobSpec::descriptor() && field_number == v1::JobSpec::kBodyFieldNumber)
    return asked;
  if (type == v1::Job::descriptor() && field_number == v1::Job::kBodyFieldNumber)
    return static_cast<const v1::Job&>(message).omitted_body_bytes() > 0 ? BodyFormat::kText
                                                                         : asked;
  if (type != v1::WorkResult::descriptor() || field_number != v1::WorkResult::kValueFieldNumber)
    return BodyFormat::kBase64;
  const auto& result = static_cast<const v1::WorkResult&>(message);
  const bool is_text = result.omitted_bytes() > 0 || result.format() == v1::RESULT_FORMAT_TEXT ||
                       result.format() == v1::RESULT_FORMAT_LOST;
  return is_text ? BodyFormat::kText : asked;
}

class JsonResponseWriter {
 public:
  JsonResponseWriter(BodyFormat format, std::string* out) : format_(format), out_(*out) {}

  const absl::Status& status() const { return status_; }

  void WriteMessage(const pb::Message& message) {
    const pb::Descriptor& type = *message.GetDescriptor();
    const pb::Descriptor::WellKnownType kind = type.well_known_type();
    if (kind == pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED) return WriteObject(type, message);
    if (kind == pb::Descriptor::WELLKNOWNTYPE_DURATION &&
        WriteDuration(static_cast<const pb::Duration&>(message))) {
      return;
    }
    if (kind == pb::Descriptor::WELLKNOWNTYPE_TIMESTAMP &&
        WriteTime(static_cast<const pb::Timestamp&>(message))) {
      return;
    }
    status_.Update(AppendByProtobuf(type, message.SerializeAsString(), &out_));
  }

 private:
  using Field = pb::FieldDescriptor;
  // A field of a message, or one item of that field.
  struct Place {
    const pb::Message& message;
    const pb::Reflection& reflection;
    const Field& field;
    int item = -1;
  };

  // Protobuf's order: as declared, but scalars that may be absent come last, by their numbers.
  void WriteObject(const pb::Descriptor& type, const pb::Message& message) {
    const pb::Reflection& reflection = *message.GetReflection();
    absl::InlinedVector<const Field*, 16> last;
    out_ += '{';
    for (int i = 0; i < type.field_count(); ++i) {
      const Field* const field = type.field(i);
      // A call without warnings has the same response as in earlier versions.
      if (field->is_repeated() && reflection.FieldSize(message, field) == 0 &&
          field->message_type() == v1::CallWarning::descriptor()) {
        continue;
      }
      if (!field->is_repeated() && field->has_presence()) {
        if (!reflection.HasField(message, field)) continue;
        if (IsJsonScalar(*field)) {
          last.push_back(field);
          continue;
        }
      }
      WriteField({message, reflection, *field});
    }
    std::ranges::sort(last, {}, &Field::number);
    for (const Field* const field : last) WriteField({message, reflection, *field});
    CloseWith('}');
  }

  // Each field and item ends with a comma, and the last one's becomes the bracket.
  void CloseWith(char bracket) {
    if (out_.back() == ',') out_.pop_back();
    out_ += bracket;
  }

  void WriteField(const Place& place) {
    const Field& field = place.field;
    if (format_ == BodyFormat::kBase64 || !WriteBody(place)) {
      out_ += '"';
      out_.append(field.name()).append("\":");
      field.is_repeated() ? WriteItems(place) : WriteValue(place);
    }
    out_ += ',';
  }

  bool WriteBody(const Place& place) {
    if (place.field.type() != Field::TYPE_BYTES || place.field.is_repeated()) return false;
    return AppendFormattedBody(FormatOfBytes(place.message, place.field.number(), format_),
                               TextAt(place), &out_);
  }

  void WriteItems(Place place) {
    const bool is_map = place.field.is_map();
    const int count = place.reflection.FieldSize(place.message, &place.field);
    out_ += is_map ? '{' : '[';
    for (place.item = 0; place.item < count; ++place.item) {
      is_map ? WriteMapEntry(MessageAt(place)) : WriteValue(place);
      out_ += ',';
    }
    CloseWith(is_map ? '}' : ']');
  }

  // REQUIRES: the key is a string.
  void WriteMapEntry(const pb::Message& entry) {
    WriteValue({entry, *entry.GetReflection(), *entry.GetDescriptor()->map_key()});
    out_ += ':';
    WriteValue({entry, *entry.GetReflection(), *entry.GetDescriptor()->map_value()});
  }

  const std::string& TextAt(const Place& at) {
    return at.item < 0 ? at.reflection.GetStringReference(at.message, &at.field, &scratch_)
                       : at.reflection.GetRepeatedStringReference(at.message, &at.field, at.item,
                                                                  &scratch_);
  }

  static const pb::Message& MessageAt(const Place& at) {
    return at.item < 0 ? at.reflection.GetMessage(at.message, &at.field)
                       : at.reflection.GetRepeatedMessage(at.message, &at.field, at.item);
  }

  void WriteValue(const Place& at) {
    using Get = pb::Reflection;
    const auto value = [&at](auto single, auto repeated) {
      return at.item < 0 ? (at.reflection.*single)(at.message, &at.field)
                         : (at.reflection.*repeated)(at.message, &at.field, at.item);
    };
    switch (at.field.cpp_type()) {
      case Field::CPPTYPE_INT32:
        return WritePlain(value(&Get::GetInt32, &Get::GetRepeatedInt32));
      case Field::CPPTYPE_UINT32:
        return WritePlain(value(&Get::GetUInt32, &Get::GetRepeatedUInt32));
      case Field::CPPTYPE_INT64:
        return WriteQuoted(value(&Get::GetInt64, &Get::GetRepeatedInt64));
      case Field::CPPTYPE_UINT64:
        return WriteQuoted(value(&Get::GetUInt64, &Get::GetRepeatedUInt64));
      case Field::CPPTYPE_DOUBLE:
        return WriteReal(value(&Get::GetDouble, &Get::GetRepeatedDouble), &pb::SimpleDtoa);
      case Field::CPPTYPE_FLOAT:
        return WriteReal(value(&Get::GetFloat, &Get::GetRepeatedFloat), &pb::SimpleFtoa);
      case Field::CPPTYPE_BOOL:
        return WritePlain(value(&Get::GetBool, &Get::GetRepeatedBool) ? "true" : "false");
      case Field::CPPTYPE_ENUM:
        return WriteEnum(at.field, value(&Get::GetEnumValue, &Get::GetRepeatedEnumValue));
      case Field::CPPTYPE_STRING:
        return at.field.type() == Field::TYPE_BYTES ? WriteBase64(TextAt(at))
                                                    : WriteText(TextAt(at));
      case Field::CPPTYPE_MESSAGE:
        return WriteMessage(MessageAt(at));
    }
  }

  void WritePlain(const absl::AlphaNum& text) { out_.append(text.data(), text.size()); }

  void WriteQuoted(const absl::AlphaNum& text) {
    out_ += '"';
    WritePlain(text);
    out_ += '"';
  }

  template <class Real>
  void WriteReal(Real number, std::string (*format)(Real)) {
    if (std::isfinite(number)) return WritePlain(format(number));
    WriteQuoted(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
  }

  void WriteEnum(const Field& field, int number) {
    const pb::EnumValueDescriptor* const known = field.enum_type()->FindValueByNumber(number);
    known == nullptr ? WritePlain(number) : WriteQuoted(known->name());
  }

  void WriteBase64(const std::string& bytes) {
    WriteQuoted(bytes.empty() ? std::string() : absl::Base64Escape(bytes));
  }

  void WriteText(const std::string& text) {
    const auto is_plain = [](char c) {
      return c >= ' ' && c <= '~' && c != '"' && c != '\\' && c != '<' && c != '>';
    };
    if (std::ranges::all_of(text, is_plain)) return WriteQuoted(text);
    std::string encoded;
    AppendWireBytes(pb::StringValue::kValueFieldNumber, text, &encoded);
    status_.Update(AppendByProtobuf(*pb::StringValue::descriptor(), encoded, &out_));
  }

  template <class Time>
  static bool IsUsual(const Time& time) {
    return time.seconds() >= 0 && time.seconds() <= kJsonSecondsMax && time.nanos() >= 0 &&
           time.nanos() < 1'000'000'000;
  }

  // These two are false if they wrote nothing.
  bool WriteDuration(const pb::Duration& duration) {
    if (!IsUsual(duration)) return false;
    out_ += '"';
    WritePlain(duration.seconds());
    WriteFraction(duration.nanos());
    out_ += "s\"";
    return true;
  }

  bool WriteTime(const pb::Timestamp& time) {
    if (!IsUsual(time)) return false;
    const absl::CivilSecond civil = absl::CivilSecond(1970) + time.seconds();
    WriteDigits('"', civil.year(), 4);
    WriteDigits('-', civil.month(), 2);
    WriteDigits('-', civil.day(), 2);
    WriteDigits('T', civil.hour(), 2);
    WriteDigits(':', civil.minute(), 2);
    WriteDigits(':', civil.second(), 2);
    WriteFraction(time.nanos());
    out_ += "Z\"";
    return true;
  }

  // With 0, 3, 6 or 9 digits.
  void WriteFraction(int32_t nanos) {
    if (nanos == 0) return;
    size_t digits = 9;
    for (; nanos % 1000 == 0; nanos /= 1000) digits -= 3;
    WriteDigits('.', nanos, digits);
  }

  void WriteDigits(char before, int64_t number, size_t digits) {
    out_ += before;
    out_.append(digits, '0');
    for (auto digit = out_.rbegin(); number > 0; ++digit, number /= 10)
      *digit = static_cast<char>('0' + number % 10);
  }

  const BodyFormat format_;
  std::string& out_;
  std::string scratch_;
  absl::Status status_;
};

}  // namespace

absl::Status AppendJsonResponse(const pb::Message& message, BodyFormat format, std::string* out) {
  // Enough for a small job, and small enough for the allocator's fast path.
  out->reserve(1000);
  JsonResponseWriter writer(format, out);
  writer.WriteMessage(message);
  return writer.status();
}

}  // namespace holdfast
