#include "server/api/message_fault.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/stubs/common.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedInputStream;

constexpr char kNotUtf8[] = "is not valid UTF-8";
constexpr char kMalformed[] = "is cut off or malformed";

// Reads the wire format along the message's type, as far as the first fault.
class FaultFinder {
 public:
  explicit FaultFinder(google::protobuf::io::ZeroCopyInputStream* bytes) : input_(bytes) {}

  // False: a fault was found. `path`: of the message that is read; "": the whole one.
  bool ReadMessage(const Descriptor& type, const std::string& path);

  FieldError fault;

 private:
  // These three return false without a fault where the bytes are malformed.
  bool ReadField(const FieldDescriptor& field, const std::string& path);
  bool ReadPacked(const FieldDescriptor& field);
  bool ReadString(const FieldDescriptor& field, int length, const std::string& path);
  bool Fail(const std::string& path, std::string what) {
    fault = {path.empty() ? kWholeMessage : path, std::move(what)};
    return false;
  }

  CodedInputStream input_;
};

bool FaultFinder::ReadMessage(const Descriptor& type, const std::string& path) {
  std::map<int, int> seen;  // how many elements of each repeated field
  while (const uint32_t tag = input_.ReadTag()) {
    const FieldDescriptor* field = type.FindFieldByNumber(WireFormatLite::GetTagFieldNumber(tag));
    std::string name = path;
    if (field != nullptr) {
      absl::StrAppend(&name, path.empty() ? "" : ".", field->name());
      if (field->is_repeated() && !field->is_map() && !field->is_packable()) {
        absl::StrAppend(&name, "[", seen[field->number()]++, "]");
      }
    }
    const bool has_length =
        WireFormatLite::GetTagWireType(tag) == WireFormatLite::WIRETYPE_LENGTH_DELIMITED;
    const bool fine = field != nullptr && has_length ? ReadField(*field, name)
                                                     : WireFormatLite::SkipField(&input_, tag);
    if (!fine) return fault.field.empty() ? Fail(name, kMalformed) : false;
  }
  return input_.ConsumedEntireMessage() || Fail(path, kMalformed);
}

bool FaultFinder::ReadField(const FieldDescriptor& field, const std::string& path) {
  int length = 0;
  if (!input_.ReadVarintSizeAsInt(&length)) return false;
  const int left = input_.BytesUntilLimit();  // -1: there is no limit
  if (left >= 0 && length > left) return false;
  if (field.type() == FieldDescriptor::TYPE_STRING) return ReadString(field, length, path);
  const bool is_message = field.type() == FieldDescriptor::TYPE_MESSAGE;
  if (!is_message && !field.is_packable()) return input_.Skip(length);
  if (!input_.IncrementRecursionDepth()) return false;
  const auto limit = input_.PushLimit(length);
  if (!(is_message ? ReadMessage(*field.message_type(), path) : ReadPacked(field))) return false;
  if (input_.BytesUntilLimit() > 0) return false;  // the message ended before
  input_.PopLimit(limit);
  input_.DecrementRecursionDepth();
  return true;
}

bool FaultFinder::ReadPacked(const FieldDescriptor& field) {
  const auto type = static_cast<WireFormatLite::FieldType>(field.type());
  const uint32_t tag =
      WireFormatLite::MakeTag(field.number(), WireFormatLite::WireTypeForFieldType(type));
  while (input_.BytesUntilLimit() > 0) {
    if (!WireFormatLite::SkipField(&input_, tag)) return false;
  }
  return true;
}

bool FaultFinder::ReadString(const FieldDescriptor& field, int length, const std::string& path) {
  std::string text;
  if (!input_.ReadString(&text, length)) return false;
  if (google::protobuf::internal::IsStructurallyValidUTF8(text)) return true;
  if (field.containing_type()->map_key() == nullptr) return Fail(path, kNotUtf8);
  // A map's entries have no place in it that a client knows.
  return Fail(path.substr(0, path.rfind('.')),
              absl::StrCat("has a ", field.name(), " that ", kNotUtf8));
}

}  // namespace

FieldError FindFault(const Descriptor& type, google::protobuf::io::ZeroCopyInputStream* bytes) {
  FaultFinder finder(bytes);
  if (finder.ReadMessage(type, "")) return {kWholeMessage, kMalformed};
  return finder.fault;
}

uint64_t FindNumber(int field_number, google::protobuf::io::ZeroCopyInputStream* bytes) {
  CodedInputStream input(bytes);
  const uint32_t wanted = WireFormatLite::MakeTag(field_number, WireFormatLite::WIRETYPE_VARINT);
  uint64_t number = 0;
  while (const uint32_t tag = input.ReadTag()) {
    uint64_t value = 0;
    const bool fine =
        tag == wanted ? input.ReadVarint64(&value) : WireFormatLite::SkipField(&input, tag);
    if (!fine) break;
    if (tag == wanted) number = value;  // as a parser: the last one counts
  }
  return number;
}

}  // namespace holdfast
