#include "server/net/connection_limit.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {

ConnectionLimit* ConnectionLimit::MakePart(uint32_t max, std::string name) {
  CHECK(part_ == nullptr);
  part_ = std::make_unique<ConnectionLimit>(max, std::move(name));
  part_->whole_ = this;
  return part_.get();
}

bool ConnectionLimit::Take() {
  absl::MutexLock lock(&mutex_);
  if (taken_ >= max_ || (whole_ != nullptr && !whole_->Take())) return false;
  ++taken_;
  return true;
}

void ConnectionLimit::Return() {
  absl::MutexLock lock(&mutex_);
  CHECK_GT(taken_, 0u);
  --taken_;
  if (whole_ != nullptr) whole_->Return();
}

uint32_t ConnectionLimit::CountOpen() {
  absl::MutexLock lock(&mutex_);
  return taken_;
}

std::string ConnectionLimit::Text() const {
  if (whole_ != nullptr) return absl::StrCat(whole_->Text(), ", ", max_, " of them ", set_by_);
  return absl::StrCat("at most ", max_, " connections (", set_by_, ")");
}

}  // namespace holdfast
