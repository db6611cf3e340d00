#include "server/frontend/beanstalk/reply_queue.h"

#include "base/check.h"

namespace holdfast::beanstalk {
namespace {

// An idle connection keeps memory for at most this many replies.
constexpr size_t kIdleReplies = 4;

}  // namespace

ReplyQueue::Place ReplyQueue::Open(size_t body_bytes) {
  replies_.emplace_back().body_bytes = body_bytes;
  body_bytes_ += body_bytes;
  return first_ + replies_.size() - 1;
}

std::string* ReplyQueue::At(Place place) {
  const size_t index = place - first_;
  CHECK_LT(index, replies_.size());
  return index == sent_ ? stream_->Output() : &replies_[index].text;
}

void ReplyQueue::Finish(Place place) {
  Reply& reply = replies_[place - first_];
  CHECK(!reply.finished);
  reply.finished = true;
  body_bytes_ -= reply.body_bytes;
  if (place - first_ == sent_) {
    ++sent_;
    while (sent_ < replies_.size() && replies_[sent_].finished) {
      stream_->Output()->append(replies_[sent_++].text);
    }
  }
  if (awaited() == 0) {
    first_ += sent_;
    sent_ = 0;
    replies_.clear();
    if (replies_.capacity() > kIdleReplies) replies_.shrink_to_fit();
  } else if (sent_ >= awaited_max_) {
    replies_.erase(replies_.begin(), replies_.begin() + static_cast<ptrdiff_t>(sent_));
    first_ += sent_;
    sent_ = 0;
  }
}

}  // namespace holdfast::beanstalk
