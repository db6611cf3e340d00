#include "tests/fuzz/api.h"

#include <google/protobuf/descriptor.pb.h>

#include <fstream>

#include "absl/strings/str_cat.h"

namespace holdfast::testing {

namespace pb = google::protobuf;

absl::Status Api::Load(const std::string& path) {
  pb::FileDescriptorSet files;
  std::ifstream input(path, std::ios::binary);
  if (!input || !files.ParseFromIstream(&input)) {
    return absl::InvalidArgumentError(absl::StrCat(path, " is no descriptor set"));
  }
  const size_t earlier_methods = methods_.size();
  for (const pb::FileDescriptorProto& proto : files.file()) {
    const pb::FileDescriptor* const file = pool_.BuildFile(proto);
    if (file == nullptr) {
      return absl::InvalidArgumentError(absl::StrCat(path, " lacks an import of ", proto.name()));
    }
    for (int i = 0; i < file->message_type_count(); ++i) ReadGuides(file->message_type(i));
    for (int i = 0; i < file->service_count(); ++i) {
      const pb::ServiceDescriptor* const service = file->service(i);
      for (int j = 0; j < service->method_count(); ++j) {
        const pb::MethodDescriptor* const method = service->method(j);
        methods_.push_back({.path = absl::StrCat("/", service->full_name(), "/", method->name()),
                            .service = service->name(),
                            .name = method->name(),
                            .input = method->input_type(),
                            .output = method->output_type(),
                            .streaming = method->client_streaming(),
                            .has_many_answers = method->server_streaming()});
      }
    }
  }
  if (methods_.size() == earlier_methods) {
    return absl::InvalidArgumentError(absl::StrCat(path, " has no service"));
  }
  return absl::OkStatus();
}

void Api::ReadGuides(const pb::Descriptor* type) {
  for (int i = 0; i < type->field_count(); ++i) {
    pb::SourceLocation location;
    if (type->field(i)->GetSourceLocation(&location)) {
      // A sentence may go over the end of a line.
      std::string comment = location.leading_comments;
      for (size_t at = 0; (at = comment.find("\n ", at)) != std::string::npos;) {
        comment.replace(at, 2, " ");
      }
      guides_[type->field(i)] = ReadFieldGuide(comment);
    }
  }
  for (int i = 0; i < type->nested_type_count(); ++i) ReadGuides(type->nested_type(i));
}

const Method* Api::Find(const std::string& path) const {
  for (const Method& method : methods_) {
    if (method.path == path) return &method;
  }
  return nullptr;
}

const FieldGuide& Api::GuideTo(const pb::FieldDescriptor* field) const {
  static const FieldGuide kNone;
  const auto found = guides_.find(field);
  return found == guides_.end() ? kNone : found->second;
}

std::unique_ptr<pb::Message> Api::NewMessage(const pb::Descriptor* type) const {
  return std::unique_ptr<pb::Message>(factory_.GetPrototype(type)->New());
}

}  // namespace holdfast::testing
