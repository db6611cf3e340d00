// A protobuf arena for a local variable. Small messages in it allocate nothing.
//
// Thread-safety: thread-compatible. Ownership: its messages end with it.

#ifndef HOLDFAST_SERVER_API_STACK_ARENA_H_
#define HOLDFAST_SERVER_API_STACK_ARENA_H_

#include <google/protobuf/arena.h>

#include <cstddef>

namespace holdfast {

class StackArena {
 public:
  StackArena() : arena_(block_, sizeof(block_)) {}

  template <class Message>
  Message* New() {
    return google::protobuf::Arena::CreateMessage<Message>(&arena_);
  }

 private:
  alignas(std::max_align_t) char block_[8192];
  google::protobuf::Arena arena_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_STACK_ARENA_H_
