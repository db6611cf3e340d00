// One connection's replies, in the order of its requests.
//
// The reply to the oldest open request is written straight to the stream. Later replies are kept
// until all before them are finished.
//
// Thread-safety: loop-bound, as the stream. Ownership: the stream outlives it.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_REPLY_QUEUE_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_REPLY_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/net/stream.h"

namespace holdfast::beanstalk {

class ReplyQueue {
 public:
  // The number of a request among all of the connection that are replied to.
  using Place = uint64_t;

  // `awaited_max`: how many replies the caller leaves open at a time, at most.
  ReplyQueue(Stream* stream, size_t awaited_max) : stream_(stream), awaited_max_(awaited_max) {}

  // Opens the reply to the next request, whose body has `body_bytes`.
  Place Open(size_t body_bytes);
  // Where to append the reply. Valid until another call. REQUIRES: it is open.
  std::string* At(Place place);
  // Whether the reply goes straight to the stream, because all before it are finished.
  bool IsNext(Place place) const { return place - first_ == sent_; }
  // The reply is complete. REQUIRES: it is open.
  void Finish(Place place);

  // How many replies are open, or wait for open ones before them.
  size_t awaited() const { return replies_.size() - sent_; }
  // The sum of the bodies of requests whose replies are open.
  size_t body_bytes() const { return body_bytes_; }

 private:
  struct Reply {
    std::string text;
    size_t body_bytes = 0;  // of the request
    bool finished = false;
  };

  Stream* const stream_;
  const size_t awaited_max_;
  std::vector<Reply> replies_;  // from first_ on; the first sent_ of them have been sent
  Place first_ = 0;
  size_t sent_ = 0;
  size_t body_bytes_ = 0;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_REPLY_QUEUE_H_
