// The parameters of a request, with the names and shapes of the JSON protocol, whichever protocol
// it came in. So `Attribute.1.Name=a&Attribute.1.Value=b` reads as {"Attributes": {"a": "b"}}.
// The `tags` of CreateQueue read as `Tags`.
//
// A field with a wrong value reads as absent, and the first such error is kept:
//
//   const auto count = parameters.root()["MaxNumberOfMessages"].Integer(1, 10);
//   if (auto error = parameters.TakeError()) ...
//
// Texts point into the request unless they have escapes. Those of a form may be any bytes.
//
// Bounds: kValuesMax and kFormMembersMax. Thread-safety: thread-compatible.
// Ownership: the request's text outlives the parameters, which outlive their fields and texts.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_WIRE_PARAMETERS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_WIRE_PARAMETERS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "server/frontend/json/json_values.h"
#include "server/frontend/sqs/wire/errors.h"

namespace holdfast::sqs {

class Parameters;

// One parameter, or a part of one. Every method also works on an absent field.
class Field {
 public:
  using List = absl::InlinedVector<Field, 10>;

  // False for null, too.
  bool is_present() const { return place_ != kAbsent; }
  // Its name in its structure or map. An item has the name of its list.
  std::string_view key() const { return key_; }

  // A member of a structure. `key` must outlive the result. The last of equal keys counts.
  Field operator[](std::string_view key) const;
  // The items of a list, in order.
  List Items() const;
  // The entries of a map, in order. Keys may repeat, and a value may be absent.
  List Members() const;

  // A string, or a number or boolean as it was written.
  std::optional<std::string_view> Text() const;
  // The same, but an absent or empty field is the error kMissingParameter.
  std::string_view RequiredText() const;
  // The bytes of a value in base64.
  std::optional<std::string_view> Binary() const;
  // A number, which may be in a string.
  std::optional<int64_t> Integer(int64_t min, int64_t max) const;

 private:
  friend class Parameters;
  static constexpr uint16_t kAbsent = JsonValues::kNone;

  Field(Parameters* parameters, uint16_t place, std::string_view key)
      : parameters_(parameters), place_(place), key_(key) {}

  List Children() const;
  List FormItems() const;
  void RefuseShape(const char* expected) const;

  Parameters* parameters_;
  uint16_t place_;
  std::string_view key_;
};

class Parameters {
 public:
  // A full batch has about 800.
  static constexpr size_t kValuesMax = 2048;
  // Of one list or structure in a form, which is searched for each parameter.
  static constexpr size_t kFormMembersMax = 256;

  Parameters() = default;
  Parameters(const Parameters&) = delete;
  Parameters& operator=(const Parameters&) = delete;

  // Reads a body of the JSON protocol. REQUIRES: nothing has been read.
  void ReadJson(std::string_view json);
  // Adds the parameters of a query string or a form. REQUIRES: no JSON has been read.
  void ReadForm(std::string_view form);
  // Frees all values.
  void Clear() { values_.Clear(); }

  Field root() { return {this, 0, "request"}; }
  // The first error since the last call: kInvalidParameterValue, kMissingParameter, or
  // kInvalidMessageContents for JSON that is not Unicode.
  std::optional<Error> TakeError() { return std::exchange(error_, std::nullopt); }

 private:
  friend class Field;

  using Kind = JsonValues::Kind;
  using Value = JsonValues::Value;
  // A form does not say whether a kGroup is a structure, a list or a map. Its reader does.
  static constexpr Kind kGroup = JsonValues::kUntyped;

  // These return a place in values_, or Field::kAbsent. AddGroup has then recorded an error.
  uint16_t AddGroup(uint16_t parent, std::string_view key);
  uint16_t Find(uint16_t parent, std::string_view key) const;
  Field FieldAt(uint16_t place, std::string_view key);
  void AddFormValue(std::string_view name, std::string_view text);
  std::string_view Unescaped(std::string_view form_text);
  void Refuse(Error error);

  JsonValues values_;
  std::optional<Error> error_;
};

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_WIRE_PARAMETERS_H_
