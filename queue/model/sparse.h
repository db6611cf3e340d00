// A value that takes the memory of one pointer until it is first changed.
//
// Thread-safety: a value.

#ifndef HOLDFAST_QUEUE_MODEL_SPARSE_H_
#define HOLDFAST_QUEUE_MODEL_SPARSE_H_

#include <memory>

namespace holdfast {

template <class Value>
class Sparse {
 public:
  Sparse() = default;
  ~Sparse() = default;
  Sparse(const Sparse& other) { *this = other; }
  Sparse(Sparse&&) noexcept = default;
  Sparse& operator=(Sparse&&) noexcept = default;
  Sparse& operator=(const Sparse& other) {
    if (other.empty()) {
      Clear();
    } else if (this != &other) {
      Mutable() = *other;
    }
    return *this;
  }

  bool empty() const { return value_ == nullptr; }
  // Value() while it is empty.
  const Value& operator*() const { return empty() ? kDefault : *value_; }
  const Value* operator->() const { return &**this; }
  Value& Mutable() {
    if (empty()) value_ = std::make_unique<Value>();
    return *value_;
  }
  void Clear() { value_.reset(); }
  bool operator==(const Sparse& other) const { return **this == *other; }

 private:
  static constexpr Value kDefault = {};

  std::unique_ptr<Value> value_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_SPARSE_H_
