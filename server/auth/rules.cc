#include "server/auth/rules.h"

#include <optional>
#include <string_view>
#include <unordered_map>

#include "proto/methods.h"
#include "server/auth/permissions.h"

namespace holdfast::auth {
namespace {

constexpr std::optional<Permission> kNoPermission;

// The methods of the API have their rules in the .proto files.
constexpr Rule kAccessRules[] = {
    {"/grpc.health.v1.Health/Check", kNoPermission, "", kPublic},
    {"/grpc.health.v1.Health/Watch", kNoPermission, "", kPublic},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", kNoPermission},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kNoPermission},
    {"/metrics", Permission::kMonitor},

    // The queues are the tube in use, the watched tubes, or the tube in the command.
    {"beanstalkd put", Permission::kEnqueue, "used"},
    {"beanstalkd reserve", Permission::kWork, "watched"},
    {"beanstalkd reserve-with-timeout", Permission::kWork, "watched"},
    {"beanstalkd reserve-job", Permission::kWork},
    {"beanstalkd release", Permission::kWork},
    {"beanstalkd bury", Permission::kWork},
    {"beanstalkd touch", Permission::kWork},
    {"beanstalkd delete", Permission::kWork, "", kOrManage},
    {"beanstalkd stats-job", kNoPermission},  // confined to work and inspect
    {"beanstalkd list-tubes", kNoPermission},
    {"beanstalkd peek", Permission::kInspect},
    {"beanstalkd peek-ready", Permission::kInspect, "used"},
    {"beanstalkd peek-delayed", Permission::kInspect, "used"},
    {"beanstalkd peek-buried", Permission::kInspect, "used"},
    {"beanstalkd stats-tube", Permission::kInspect, "tube"},
    {"beanstalkd kick", Permission::kManage, "used"},
    {"beanstalkd kick-job", Permission::kManage},
    {"beanstalkd pause-tube", Permission::kManage, "tube"},
    {"beanstalkd stats", Permission::kMonitor},
    {"beanstalkd use", kNoPermission, "", kPublic},
    {"beanstalkd watch", kNoPermission, "", kPublic},
    {"beanstalkd ignore", kNoPermission, "", kPublic},
    {"beanstalkd list-tube-used", kNoPermission, "", kPublic},
    {"beanstalkd list-tubes-watched", kNoPermission, "", kPublic},
    {"beanstalkd quit", kNoPermission, "", kPublic},
};

// A producer may cancel its job by key, as it may replace the job or cancel its batch.
constexpr Rule kRulesByKey[] = {
    {"/holdfast.v1.Holdfast/Peek", Permission::kInspect, "key.queue"},
    {"/holdfast.v1.Holdfast/WaitForJob", Permission::kInspect, "key.queue", kOrEnqueue},
    {"/holdfast.v1.Holdfast/DeleteJobs", Permission::kManage, "key.queue", kOrEnqueue},
    {"/holdfast.v1.Holdfast/FinishJob", Permission::kWork, "key.queue"},
    {"/holdfast.v1.Holdfast/SendMessage", Permission::kEnqueue, "key.queue"},
};

std::optional<Permission> PermissionFor(methods::Access access) {
  switch (access) {
    case methods::Access::kEnqueue:
      return Permission::kEnqueue;
    case methods::Access::kWork:
      return Permission::kWork;
    case methods::Access::kInspect:
      return Permission::kInspect;
    case methods::Access::kManage:
      return Permission::kManage;
    case methods::Access::kMonitor:
      return Permission::kMonitor;
    case methods::Access::kBackup:
      return Permission::kBackup;
    case methods::Access::kAny:
      return kNoPermission;
    case methods::Access::kAdmin:
    case methods::Access::kNode:
      break;
  }
  return Permission::kAdmin;
}

Rule RuleOfMethod(const methods::Options& method) {
  Rule rule = {method.path, PermissionFor(method.access), method.queue_field};
  if (method.may_wait) rule.traits |= kMayWait;
  if (method.work_stream) rule.traits |= kWorkStream;
  if (method.also_enqueues) rule.traits |= kAlsoEnqueues;
  if (method.unaudited) rule.traits |= kUnaudited;
  if (method.audit_anonymous) rule.traits |= kTokens;
  if (rule.action == "/holdfast.v1.Holdfast/GetBatch") rule.traits |= kAnyPermission;
  if (rule.action == "/holdfast.push.v1.Push/GetPush") rule.traits |= kShowsSecrets;
  for (const Rule& by_key : kRulesByKey) {
    if (by_key.action == rule.action) rule.by_key = &by_key;
  }
  return rule;
}

}  // namespace

const Rule* FindRule(std::string_view action) {
  static const auto* const by_action = [] {
    auto* const rules = new std::unordered_map<std::string_view, Rule>();
    for (const Rule& rule : kAccessRules) rules->emplace(rule.action, rule);
    for (const methods::Options& method : methods::kAll) {
      if (method.access != methods::Access::kNode)
        rules->emplace(method.path, RuleOfMethod(method));
    }
    return rules;
  }();
  const auto found = by_action->find(action);
  return found == by_action->end() ? nullptr : &found->second;
}

}  // namespace holdfast::auth
