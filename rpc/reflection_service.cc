#include "rpc/reflection_service.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "base/check.h"
#include "proto/grpc/reflection.pb.h"
#include "proto/holdfast/basic/v1/basic_text.h"

namespace holdfast::rpc {
namespace {

using google::protobuf::DescriptorPool;
using google::protobuf::FileDescriptor;
using grpc::reflection::v1::ServerReflectionRequest;
using grpc::reflection::v1::ServerReflectionResponse;

// Generated descriptors have no comments. Those of the basic API are its whole reference.
google::protobuf::SourceCodeInfo CommentsOfBasicApi() {
  google::protobuf::FileDescriptorSet set;
  CHECK(set.ParseFromArray(kBasicProtoDescriptors, sizeof(kBasicProtoDescriptors)));
  return set.file(0).source_code_info();
}

void ReflectFile(const FileDescriptor* file, ServerReflectionResponse* out) {
  if (file == nullptr) return;
  std::vector<const FileDescriptor*> files = {file};
  for (size_t next = 0; next < files.size(); ++next) {
    google::protobuf::FileDescriptorProto proto;
    files[next]->CopyTo(&proto);
    if (proto.package() == "holdfast.basic.v1") {
      *proto.mutable_source_code_info() = CommentsOfBasicApi();
    }
    out->mutable_file_descriptor_response()->add_file_descriptor_proto(proto.SerializeAsString());
    for (int i = 0; i < files[next]->dependency_count(); ++i) {
      const FileDescriptor* const imported = files[next]->dependency(i);
      if (std::find(files.begin(), files.end(), imported) == files.end()) files.push_back(imported);
    }
  }
}

// Holdfast's protos have no extensions, so a request for one finds nothing.
ServerReflectionResponse Reflect(const MethodTable& table, const ServerReflectionRequest& request) {
  const DescriptorPool& pool = *DescriptorPool::generated_pool();
  ServerReflectionResponse response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  if (request.has_list_services()) {
    for (const Service* const service : table.services()) {
      if (pool.FindServiceByName(service->name()) == nullptr) continue;
      response.mutable_list_services_response()->add_service()->set_name(service->name());
    }
  } else if (request.has_file_by_filename()) {
    ReflectFile(pool.FindFileByName(request.file_by_filename()), &response);
  } else if (request.has_file_containing_symbol()) {
    ReflectFile(pool.FindFileContainingSymbol(request.file_containing_symbol()), &response);
  } else if (const auto* type =
                 pool.FindMessageTypeByName(request.all_extension_numbers_of_type())) {
    response.mutable_all_extension_numbers_response()->set_base_type_name(type->full_name());
  }
  if (response.message_response_case() == ServerReflectionResponse::MESSAGE_RESPONSE_NOT_SET) {
    response.mutable_error_response()->set_error_code(grpc::StatusCode::NOT_FOUND);
    response.mutable_error_response()->set_error_message("There is no such file or symbol.");
  }
  return response;
}

// Either a read or a write is always in flight, and its failure ends the call.
class ReflectionCall final : public Observer {
 public:
  ReflectionCall(const MethodTable* table, Call* call) : table_(table), call_(call) {}

 private:
  void OnRead(const Received* message) override {
    if (message == nullptr) return call_->Finish(grpc::Status::OK);
    ServerReflectionRequest request;
    grpc::Status status = table_->Parse(call_->method(), *message, &request);
    if (status.ok()) status = call_->Admit(request, message->size);
    if (!status.ok()) return call_->Finish(status);
    call_->StartWrite(Reflect(*table_, request).SerializeAsString());
  }
  void OnWriteDone(bool ok) override {
    if (!ok) return call_->Finish(grpc::Status::CANCELLED);
    call_->StartRead();
  }
  void OnDone() override { delete this; }

  const MethodTable* const table_;
  Call* const call_;
};

}  // namespace

ReflectionService::ReflectionService(const MethodTable* table, const std::string& version)
    : Service("grpc.reflection." + version + ".ServerReflection", Audience::kProbes) {
  ServeStream("ServerReflectionInfo", [table](Call* call) {
    call->Observe(new ReflectionCall(table, call));
    call->StartRead();
  });
}

}  // namespace holdfast::rpc
