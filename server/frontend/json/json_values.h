// A JSON text as one flat list of linked values. Strings point into the text unless they have
// escapes.
//
// Invariant: place 0 is the root. Bounds: the caller's limit, and those of json_tokens.h.
// Thread-safety: thread-compatible. Ownership: the text outlives the list.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_VALUES_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_VALUES_H_

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "server/frontend/json/json_tokens.h"

namespace holdfast {

class JsonValues {
 public:
  using Kind = JsonToken::Kind;
  static constexpr uint16_t kNone = UINT16_MAX;
  // The kind of a value that did not come from JSON, such as the root of an empty list of values.
  static constexpr Kind kUntyped = Kind::kKey;

  struct Value {
    std::string_view key = {};
    std::string_view text = {};  // of a string, number or boolean. Otherwise its data is nullptr
    Kind kind = kUntyped;
    uint16_t parent = kNone;
    uint16_t last_child = kNone;
    uint16_t previous = kNone;  // sibling
    uint16_t children = 0;
  };

  JsonValues() : values_(1) {}
  JsonValues(const JsonValues&) = delete;
  JsonValues& operator=(const JsonValues&) = delete;

  // REQUIRES: the list is new or cleared. After an error, it has the values before the error.
  // Errors: RESOURCE_EXHAUSTED above `values_max` values, and those of ReadJsonTokens.
  absl::Status Read(std::string_view json, uint16_t values_max);
  // Adds a last child and returns its place. REQUIRES: size() < kNone.
  uint16_t Add(uint16_t parent, std::string_view key, Kind kind) {
    const auto place = static_cast<uint16_t>(values_.size());
    const uint16_t previous = std::exchange(values_[parent].last_child, place);
    ++values_[parent].children;
    values_.push_back(Value{.key = key, .kind = kind, .parent = parent, .previous = previous});
    return place;
  }
  // Returns a view that is valid until Clear.
  std::string_view Keep(std::string text) { return kept_.emplace_front(std::move(text)); }
  // Frees all values, and leaves an untyped root.
  void Clear() {
    values_.clear();
    values_.emplace_back();
    kept_.clear();
  }

  size_t size() const { return values_.size(); }
  Value& operator[](size_t place) { return values_[place]; }
  const Value& operator[](size_t place) const { return values_[place]; }

 private:
  absl::InlinedVector<Value, 10> values_;
  std::forward_list<std::string> kept_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_VALUES_H_
