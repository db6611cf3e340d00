// Makes requests from their descriptors: most within all documented bounds, so that they reach the
// queue, some just outside, a few senseless; and repeats of earlier ones with other content.
//
// Bounds: a message's lists stop growing at about 32 MiB.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_FUZZ_MESSAGE_MAKER_H_
#define HOLDFAST_TESTS_FUZZ_MESSAGE_MAKER_H_

#include <google/protobuf/message.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/prng.h"
#include "tests/fuzz/api.h"
#include "tests/fuzz/seen_values.h"

namespace holdfast::testing {

class MessageMaker {
 public:
  // `name` begins the request ids, so that those of two makers differ. `api` and `seen` must
  // outlive it.
  MessageMaker(const Api* api, const SeenValues* seen, std::string name, Prng prng)
      : api_(api), seen_(seen), name_(std::move(name)), prng_(prng) {}

  // `position`: of the message in its stream, from 0.
  std::unique_ptr<google::protobuf::Message> Make(const Method& method, int position);

 private:
  using Message = google::protobuf::Message;
  using Field = google::protobuf::FieldDescriptor;

  // True for the share of values that this message is to have wrong.
  bool Wrong() { return prng_.Chance(wrong_per_mille_, 1000); }
  bool Wanted(const Field* field);
  void Fill(Message* message);
  void FillField(Message* message, const Field* field);
  void FillPart(Message* part, const Field* field, const Message& whole);
  void FillDuration(Message* duration, const FieldGuide& guide);
  void FillMask(Message* mask, const Message& whole);
  // Sets the field, or adds an element to it.
  void PutValue(Message* message, const Field* field);
  // Changes one thing, but never the request id.
  void Vary(Message* message);

  uint64_t Count(const FieldGuide& guide);
  uint64_t Number(const Field* field);
  int EnumValue(const Field* field);
  std::string Text(const Field* field);
  std::string WrongText(const FieldGuide& guide);
  std::string Body();

  const Api* const api_;
  const SeenValues* const seen_;
  const std::string name_;
  Prng prng_;
  uint64_t wrong_per_mille_ = 0;
  int position_ = 0;
  uint64_t bytes_ = 0;  // of the message that is being made
  uint64_t request_ids_ = 0;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_FUZZ_MESSAGE_MAKER_H_
