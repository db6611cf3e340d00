// A request's JSON, read as leniently as IronMQ's clients need:
//
//   - An empty body is an empty object. So is an empty list, which is how PHP writes one.
//   - null counts as absent, unknown keys are ignored, and keys match in any case.
//   - A number may be in a string, as when a program passes on an environment variable.
//
// A field with a wrong value reads as absent, and the body remembers the first such error:
//
//   JsonBody body(text);
//   const std::optional<int64_t> n = body.root()["n"].Integer(0, 100);
//   RETURN_IF_ERROR(body.status());
//
// Bounds: kValuesMax, and those of json_tokens.h.
// Thread-safety: thread-compatible. Ownership: the text outlives the body, and that its fields.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_JSON_BODY_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_JSON_BODY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "server/frontend/json/json_tokens.h"
#include "server/frontend/json/json_values.h"

namespace holdfast::iron {

class JsonBody;

class JsonField {
 public:
  using List = absl::InlinedVector<JsonField, 2>;

  // Whether its key is there, even with null.
  bool is_named() const { return is_named_; }
  bool is_present() const { return kind() != JsonToken::Kind::kNull; }
  bool is_object() const { return kind() == JsonToken::Kind::kObject; }
  std::string_view key() const;

  // `key` must outlive the result. The last of equal keys counts.
  JsonField operator[](std::string_view key) const;
  List Members(size_t max) const;
  List Items(size_t max) const;
  std::optional<std::string_view> Text() const;
  // A string, or a number as it was written.
  std::optional<std::string_view> TextOrNumber() const;
  // `range`: what an error says after "must be", if not the two bounds.
  std::optional<int64_t> Integer(int64_t min, int64_t max, const char* range = nullptr) const;
  // The same, but 0 counts as absent.
  std::optional<int64_t> NonZero(int64_t min, int64_t max) const;
  bool Flag() const;

  // Records an error: the field's path, a space, and `why`.
  void Refuse(const std::string& why) const;

 private:
  friend class JsonBody;

  // Without `is_named`, the place is that of the nearest value above it.
  JsonField(JsonBody* body, size_t place, bool is_named, std::string_view key = {})
      : body_(body), place_(place), is_named_(is_named), missing_key_(key) {}

  JsonToken::Kind kind() const;
  // False if it is absent or has another kind, which is an error.
  bool Is(JsonToken::Kind expected, const char* name) const;
  bool HasMembers() const;
  List Children(size_t max) const;

  JsonBody* body_;
  size_t place_;
  bool is_named_;
  std::string_view missing_key_;
};

class JsonBody {
 public:
  static constexpr size_t kValuesMax = 50'000;

  explicit JsonBody(std::string_view text);
  JsonBody(const JsonBody&) = delete;
  JsonBody& operator=(const JsonBody&) = delete;

  JsonField root() { return {this, 0, values_[0].kind != JsonValues::kUntyped}; }
  // OK, or INVALID_ARGUMENT.
  const absl::Status& status() const { return status_; }

 private:
  friend class JsonField;

  std::string PathOf(size_t place) const;

  JsonValues values_;
  absl::Status status_;
};

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_JSON_BODY_H_
