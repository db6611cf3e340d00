#include "server/auth/rules.h"

#include <google/protobuf/descriptor.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/auth/request_fields.h"

namespace holdfast::auth {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

// nullptr: the path leads nowhere.
const FieldDescriptor* FieldAt(const Descriptor* type, const std::string& path) {
  const FieldDescriptor* field = nullptr;
  for (const std::string& name : std::vector<std::string>(absl::StrSplit(path, '.'))) {
    field = type == nullptr ? nullptr : type->FindFieldByName(name);
    type = field == nullptr ? nullptr : field->message_type();
  }
  return field;
}

TEST(RulesTest, EveryJobMethodNeedsCredentialsAndChecksTheQueuesThatItNames) {
  const auto* const service =
      v1::EnqueueRequest::descriptor()->file()->pool()->FindServiceByName("holdfast.v1.Holdfast");
  ASSERT_NE(service, nullptr);
  for (int i = 0; i < service->method_count(); ++i) {
    const auto& method = *service->method(i);
    SCOPED_TRACE(method.name());
    const Rule* const rule = FindRule("/holdfast.v1.Holdfast/" + method.name());
    ASSERT_NE(rule, nullptr);
    EXPECT_FALSE(rule->Has(kPublic));
    if (rule->queue_field.empty()) {
      EXPECT_EQ(FieldAt(method.input_type(), "queue"), nullptr);
      EXPECT_EQ(FieldAt(method.input_type(), "queues"), nullptr);
      continue;
    }
    const auto* const field = FieldAt(method.input_type(), std::string(rule->queue_field));
    ASSERT_NE(field, nullptr);
    EXPECT_EQ(field->type(), FieldDescriptor::TYPE_STRING);
  }
}

TEST(RulesTest, EveryMethodThatTakesAKeyChecksAndAuditsItsQueue) {
  const auto* const service =
      v1::EnqueueRequest::descriptor()->file()->pool()->FindServiceByName("holdfast.v1.Holdfast");
  for (int i = 0; i < service->method_count(); ++i) {
    const auto& method = *service->method(i);
    SCOPED_TRACE(method.name());
    const Rule& rule = *FindRule("/holdfast.v1.Holdfast/" + method.name());
    ASSERT_EQ(rule.by_key != nullptr, FieldAt(method.input_type(), "key.queue") != nullptr);
    if (rule.by_key == nullptr) continue;
    EXPECT_EQ(rule.by_key->queue_field, "key.queue");
    EXPECT_EQ(rule.by_key->IsAudited(), rule.IsAudited());
  }
}

TEST(RulesTest, OptionsOfMethodsBecomeTraits) {
  for (const auto& [action, traits] : std::vector<std::pair<std::string, unsigned>>{
           {"/holdfast.v1.Holdfast/Enqueue", 0},
           {"/holdfast.v1.Holdfast/Reserve", kMayWait},
           {"/holdfast.v1.Holdfast/GetBatch", kAnyPermission},
           {"/holdfast.v1.Holdfast/Work", kWorkStream},
           {"/holdfast.schedule.v1.Schedules/RunSchedule", kAlsoEnqueues},
           {"/holdfast.push.v1.Push/GetPush", kShowsSecrets},
           {"/holdfast.backup.v1.Backup/ReadBackup", kUnaudited},
           {"/holdfast.auth.v1.Tokens/CreateToken", kTokens}}) {
    const Rule* const rule = FindRule(action);
    ASSERT_NE(rule, nullptr) << action;
    EXPECT_EQ(rule->traits, traits) << action;
  }
}

TEST(RulesTest, NoPermissionCoversAMethodBetweenNodes) {
  EXPECT_EQ(FindRule("/holdfast.manage.v1.NodeWorkers/ListNodeWorkers"), nullptr);
}

TEST(RulesTest, QueuesAreFoundInRepeatedAndNestedFields) {
  v1::WorkRequest request;
  EXPECT_EQ(QueuesIn(request, "subscribe.queues"), QueueNames());
  for (const char* const name : {"a", "", "b"}) request.mutable_subscribe()->add_queues(name);
  EXPECT_EQ(QueuesIn(request, "subscribe.queues"), (QueueNames{"a", "b"}));
}

TEST(RulesTest, AuditedArgumentsLeaveOutJobContents) {
  v1::EnqueueRequest request;
  request.set_queue("two\nlines");
  request.set_request_id("id");
  request.add_jobs()->set_body("private");
  (*request.mutable_jobs(0)->mutable_attributes())["to"] = "private";
  EXPECT_EQ(ArgumentsOf(request), R"(queue="two\nlines")");
}

TEST(RulesTest, AuditedArgumentsHaveOnlyTheHostOfASubscriber) {
  for (const auto& [url, shown] : std::vector<std::pair<std::string, std::string>>{
           {"https://host:8/private?private#private", "https://host:8"},
           {"http://private:private@host", "http://host"},
           {"http://private:pri@vate@host/", "http://host"},
           {"http://private:pri/vate@host/", "(URL)"},
           {"http://host/?key=a@private", "(URL)"},
           {"private:private@host/?next=http://a", "(URL)"},
           {"p@://host", "(URL)"}}) {
    push::v1::UpdatePushRequest request;
    request.set_secret("private");
    push::v1::Subscriber* const subscriber = request.mutable_settings()->add_subscribers();
    subscriber->set_url(url);
    (*subscriber->mutable_headers())["X-Key"] = "private";
    request.mutable_settings()->add_subscribers()->set_queue("copies");
    request.mutable_settings()->add_subscribers()->set_queue("https://private@host");
    request.mutable_settings()->add_secrets()->set_secret("private");
    EXPECT_EQ(ArgumentsOf(request),
              "settings.subscribers=" + shown + ",queue:copies,(invalid) secret=(secret)");
    push::v1::PutSubscriberRequest put;
    *put.mutable_subscriber() = *subscriber;
    EXPECT_EQ(ArgumentsOf(put), "subscriber=" + shown);
    push::v1::DeleteSubscriberRequest remove;
    remove.set_name(url);
    EXPECT_EQ(ArgumentsOf(remove), "name=" + shown);
  }
}

}  // namespace
}  // namespace holdfast::auth
