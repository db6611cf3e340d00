#include "tests/fuzz/cluster_guard.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string_view>

namespace holdfast::testing {
namespace {

namespace pb = google::protobuf;

// No node connects to the strings of this service, or to those of the basic API.
constexpr std::string_view kQueueService = "Holdfast";
// What may name a node of the run, for it leaves the node where it is.
constexpr std::array<std::string_view, 2> kHarmless = {"PromoteMember", "TransferLeadership"};

// True iff all strings of the message and its parts pass.
bool AllStrings(const pb::Message& message, const std::function<bool(const std::string&)>& pass) {
  const pb::Reflection* const reflection = message.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection->ListFields(message, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    const int size = field->is_repeated() ? reflection->FieldSize(message, field) : 1;
    for (int i = 0; i < size; ++i) {
      if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_STRING) {
        if (!pass(field->is_repeated() ? reflection->GetRepeatedString(message, field, i)
                                       : reflection->GetString(message, field))) {
          return false;
        }
      } else if (field->cpp_type() == pb::FieldDescriptor::CPPTYPE_MESSAGE) {
        if (!AllStrings(field->is_repeated() ? reflection->GetRepeatedMessage(message, field, i)
                                             : reflection->GetMessage(message, field),
                        pass)) {
          return false;
        }
      }
    }
  }
  return true;
}

}  // namespace

bool ClusterGuard::IsOurs(const std::string& address) const {
  return address.empty() || address == closed_ ||
         std::find(nodes_.begin(), nodes_.end(), address) != nodes_.end();
}

bool ClusterGuard::TakesApart(const Method& method, const pb::Message& request) const {
  const pb::FieldDescriptor* const node_id = method.input->FindFieldByName("node_id");
  if (nodes_.size() == 1 || node_id == nullptr) return false;
  const uint64_t id = request.GetReflection()->GetUInt64(request, node_id);
  return id >= 1 && id <= nodes_.size() &&
         std::find(kHarmless.begin(), kHarmless.end(), method.name) == kHarmless.end();
}

bool ClusterGuard::Allows(const Method& method, const pb::Message& request) const {
  if (method.service == kQueueService || method.service == kBasicService) return true;
  return !TakesApart(method, request) &&
         AllStrings(request, [this](const std::string& text) { return IsOurs(text); });
}

}  // namespace holdfast::testing
