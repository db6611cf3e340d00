#include "server/auth/request_fields.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/url.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/v1/enqueue.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/command.h"

namespace holdfast::auth {
namespace {

using google::protobuf::FieldDescriptor;

constexpr size_t kAuditedValueBytesMax = 260;

std::string AuditedSubscriber(const push::v1::Subscriber& subscriber) {
  if (!subscriber.url().empty()) return ShownUrl(subscriber.url(), UrlForm::kOrigin);
  return IsValidQueueName(subscriber.queue()) ? "queue:" + subscriber.queue() : "(invalid)";
}

std::string AuditedSubscribers(const push::v1::PushSettings& settings) {
  constexpr int kSubscribersShownMax = 100;
  std::vector<std::string> shown(std::min(settings.subscribers_size(), kSubscribersShownMax));
  std::transform(settings.subscribers().begin(),
                 settings.subscribers().begin() + static_cast<int>(shown.size()), shown.begin(),
                 AuditedSubscriber);
  return absl::StrJoin(shown, ",");
}

bool NamesSubscriber(const FieldDescriptor& field) {
  return field.type() == FieldDescriptor::TYPE_STRING &&
         (field.name() == "subscriber" ||
          field.containing_type() == push::v1::DeleteSubscriberRequest::descriptor());
}

void CollectArguments(const rpc::Message& message, const std::string& prefix,
                      std::vector<std::string>* arguments) {
  constexpr int kItemsShownMax = 32;
  // Escaping a whole string could take four times the size of the request.
  google::protobuf::TextFormat::Printer printer;
  printer.SetTruncateStringFieldLongerThan(kAuditedValueBytesMax);
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->type() == FieldDescriptor::TYPE_BYTES || field->name().starts_with("request_id"))
      continue;
    const std::string name = prefix + field->name();
    if (field->name() == "secret" || field->name() == "subscriber_secrets") {
      arguments->push_back(name + "=(secret)");
      continue;
    }
    // A subscriber's default name has the path of its URL.
    if (NamesSubscriber(*field)) {
      const std::string subscriber = reflection.GetString(message, field);
      if (subscriber.find("://") != std::string::npos) {
        arguments->push_back(name + "=" + ShownUrl(subscriber, UrlForm::kOrigin));
        continue;
      }
    }
    if (field->message_type() == push::v1::Subscriber::descriptor()) {
      const std::string shown =
          field->is_repeated()
              ? AuditedSubscribers(static_cast<const push::v1::PushSettings&>(message))
              : AuditedSubscriber(static_cast<const push::v1::Subscriber&>(
                    reflection.GetMessage(message, field)));
      arguments->push_back(absl::StrCat(name, "=", shown));
      continue;
    }
    if (field->type() == FieldDescriptor::TYPE_MESSAGE) {
      if (!field->is_repeated())
        CollectArguments(reflection.GetMessage(message, field), name + ".", arguments);
      continue;
    }
    const int count = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
    std::vector<std::string> values;
    for (int i = 0; i < std::min(count, kItemsShownMax); ++i) {
      std::string value;
      printer.PrintFieldValueToString(message, field, field->is_repeated() ? i : -1, &value);
      values.push_back(value.substr(0, kAuditedValueBytesMax));
    }
    if (count > kItemsShownMax) values.push_back(absl::StrCat("(", count, " in all)"));
    arguments->push_back(name + "=" + absl::StrJoin(values, ","));
  }
}

template <class Request>
void CollectBatchTargets(const rpc::Message& message, QueueNames* names) {
  if (message.GetDescriptor() != Request::descriptor()) return;
  const auto* const request = static_cast<const Request*>(&message);
  if (!request->has_batch()) return;
  for (const holdfast::v1::FollowUp* follow_up :
       {&request->batch().on_success(), &request->batch().on_end()}) {
    if (!follow_up->queue().empty()) names->push_back(follow_up->queue());
  }
}

template <class Request>
void CollectJobKey(const rpc::Message& message, const holdfast::v1::JobKey** key) {
  if (message.GetDescriptor() != Request::descriptor()) return;
  const auto& request = static_cast<const Request&>(message);
  if (request.has_key()) *key = &request.key();
}

}  // namespace

QueueNames QueuesIn(const rpc::Message& request, std::string_view path) {
  if (path.empty()) return {};
  const size_t dot = path.find('.');
  const FieldDescriptor* const field =
      request.GetDescriptor()->FindFieldByName(std::string(path.substr(0, dot)));
  CHECK(field != nullptr);
  const google::protobuf::Reflection& reflection = *request.GetReflection();
  if (dot != std::string_view::npos) {
    if (!reflection.HasField(request, field)) return {};
    return QueuesIn(reflection.GetMessage(request, field), path.substr(dot + 1));
  }
  QueueNames names;
  std::string scratch;  // only for fields that are not std::string
  const int count = field->is_repeated() ? reflection.FieldSize(request, field) : 1;
  for (int i = 0; i < count; ++i) {
    const std::string& name =
        field->is_repeated() ? reflection.GetRepeatedStringReference(request, field, i, &scratch)
                             : reflection.GetStringReference(request, field, &scratch);
    CHECK(&name != &scratch);
    if (!name.empty()) names.push_back(name);
  }
  return names;
}

QueueNames BatchTargetsIn(const rpc::Message& request) {
  QueueNames names;
  CollectBatchTargets<holdfast::v1::EnqueueRequest>(request, &names);
  CollectBatchTargets<holdfast::v1::EnqueueStreamRequest>(request, &names);
  return names;
}

const holdfast::v1::JobKey* JobKeyIn(const rpc::Message& request) {
  const holdfast::v1::JobKey* key = nullptr;
  CollectJobKey<holdfast::v1::PeekRequest>(request, &key);
  CollectJobKey<holdfast::v1::WaitForJobRequest>(request, &key);
  CollectJobKey<holdfast::v1::DeleteJobsRequest>(request, &key);
  CollectJobKey<holdfast::v1::FinishJobRequest>(request, &key);
  CollectJobKey<holdfast::v1::SendMessageRequest>(request, &key);
  return key;
}

bool AsksForSecrets(const rpc::Message& request) {
  return request.GetDescriptor() == push::v1::GetPushRequest::descriptor() &&
         static_cast<const push::v1::GetPushRequest&>(request).show_secrets();
}

std::string ArgumentsOf(const rpc::Message& request) {
  std::vector<std::string> arguments;
  CollectArguments(request, "", &arguments);
  return absl::StrJoin(arguments, " ");
}

}  // namespace holdfast::auth
