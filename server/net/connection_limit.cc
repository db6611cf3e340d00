#include "server/net/connection_limit.h"

#include <sys/stat.h>

#include <algorithm>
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
  if (taken_ >= max_) TakeBackSome();
  if (taken_ >= max_ || (whole_ != nullptr && !whole_->Take())) return false;
  ++taken_;
  return true;
}

void ConnectionLimit::Return() {
  absl::MutexLock lock(&mutex_);
  CHECK_GT(taken_, lent_.size());
  --taken_;
  if (whole_ != nullptr) whole_->Return();
}

bool ConnectionLimit::Lend(int socket) {
  CHECK(whole_ == nullptr);
  if (!Take()) return false;
  absl::MutexLock lock(&mutex_);
  lent_.push_back(Identify(socket));
  return true;
}

// The kernel numbers sockets one after the other: a closed one's inode is not seen again soon.
ConnectionLimit::Lent ConnectionLimit::Identify(int socket) {
  struct stat about = {};
  if (fstat(socket, &about) != 0) return {.fd = socket, .device = 0, .inode = 0};
  return {.fd = socket, .device = about.st_dev, .inode = about.st_ino};
}

void ConnectionLimit::TakeBackSome() {
  for (size_t looks = std::min(kLooksPerTake, lent_.size()); looks > 0; --looks) {
    if (next_look_ >= lent_.size()) next_look_ = 0;
    Lent& lent = lent_[next_look_];
    const Lent now = Identify(lent.fd);
    if (now.device == lent.device && now.inode == lent.inode) {
      ++next_look_;
      continue;
    }
    lent = lent_.back();
    lent_.pop_back();
    --taken_;
  }
}

uint32_t ConnectionLimit::CountOpen() {
  size_t lent = 0;
  for (size_t looked = kLooksPerTake;; looked += kLooksPerTake) {
    absl::MutexLock lock(&mutex_);
    lent = std::max(lent, lent_.size());
    TakeBackSome();
    if (looked >= lent) return taken_;
  }
}

std::string ConnectionLimit::Text() const {
  if (whole_ != nullptr) return absl::StrCat(whole_->Text(), ", ", max_, " of them ", set_by_);
  return absl::StrCat("at most ", max_, " connections (", set_by_, ")");
}

}  // namespace holdfast
