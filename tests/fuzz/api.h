// The public API as its descriptor sets tell it: every method of every service, and the comments.
//
// Nothing here is generated from the .proto files, so that a new method or field is fuzzed as soon
// as a descriptor set has it.
//
// Thread-safety: thread-safe once loaded.

#ifndef HOLDFAST_TESTS_FUZZ_API_H_
#define HOLDFAST_TESTS_FUZZ_API_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>

#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/status/status.h"
#include "tests/fuzz/field_guide.h"

namespace holdfast::testing {

struct Method {
  std::string path;     // "/holdfast.v1.Holdfast/Enqueue"
  std::string service;  // "Holdfast"
  std::string name;     // "Enqueue"
  const google::protobuf::Descriptor* input = nullptr;
  const google::protobuf::Descriptor* output = nullptr;
  bool streaming = false;  // the client may send several messages
  bool has_many_answers = false;
};

// The basic API's service. Its ids, leases and keys are texts.
inline constexpr char kBasicService[] = "JobQueue";

class Api {
 public:
  // Reads a FileDescriptorSet with imports and comments. Call it for each set before all else.
  absl::Status Load(const std::string& path);

  const std::vector<Method>& methods() const { return methods_; }
  // The method of that path; nullptr: there is none.
  const Method* Find(const std::string& path) const;
  const FieldGuide& GuideTo(const google::protobuf::FieldDescriptor* field) const;
  std::unique_ptr<google::protobuf::Message> NewMessage(
      const google::protobuf::Descriptor* type) const;

 private:
  void ReadGuides(const google::protobuf::Descriptor* type);

  google::protobuf::DescriptorPool pool_;
  mutable google::protobuf::DynamicMessageFactory factory_;  // locks by itself
  std::vector<Method> methods_;
  std::unordered_map<const google::protobuf::FieldDescriptor*, FieldGuide> guides_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_FUZZ_API_H_
