#include "server/auth/rules.h"

#include <unordered_map>

namespace holdfast::auth {
namespace {

constexpr std::optional<Permission> kNoPermission;

constexpr Rule kAccessRules[] = {
    {"/holdfast.v1.Holdfast/Enqueue", Permission::kEnqueue, "queue"},
    {"/holdfast.v1.Holdfast/EnqueueStream", Permission::kEnqueue, "queue"},
    {"/holdfast.v1.Holdfast/Reserve", Permission::kWork, "queues", kMayWait},
    {"/holdfast.v1.Holdfast/Work", Permission::kWork, "subscribe.queues", kWorkStream},
    {"/holdfast.v1.Holdfast/Delete", Permission::kWork},
    {"/holdfast.v1.Holdfast/Release", Permission::kWork},
    {"/holdfast.v1.Holdfast/Touch", Permission::kWork},
    {"/holdfast.v1.Holdfast/Bury", Permission::kWork},
    {"/holdfast.v1.Holdfast/Peek", Permission::kInspect, "next.queue"},
    {"/holdfast.v1.Holdfast/ListJobs", Permission::kInspect, "queue"},
    {"/holdfast.v1.Holdfast/GetQueue", Permission::kInspect, "name"},
    {"/holdfast.v1.Holdfast/ListQueues", kNoPermission},
    {"/holdfast.v1.Holdfast/GetQueueDefaults", kNoPermission},
    {"/holdfast.v1.Holdfast/Kick", Permission::kManage, "queue"},
    {"/holdfast.v1.Holdfast/PurgeQueue", Permission::kManage, "queue"},
    {"/holdfast.v1.Holdfast/PauseQueue", Permission::kManage, "queue"},
    {"/holdfast.v1.Holdfast/ResumeQueue", Permission::kManage, "queue"},
    {"/holdfast.v1.Holdfast/KickJobs", Permission::kManage},
    {"/holdfast.v1.Holdfast/DeleteJobs", Permission::kManage},
    {"/holdfast.v1.Holdfast/UpdateQueue", Permission::kManage, "queue.name"},
    {"/holdfast.v1.Holdfast/DeleteQueue", Permission::kManage, "name"},
    {"/holdfast.v1.Holdfast/UpdateQueueDefaults", Permission::kAdmin},

    {"/holdfast.manage.v1.Manage/GetOverview", kNoPermission, "queue"},
    {"/holdfast.manage.v1.Manage/ListWorkers", Permission::kInspect, "queue"},
    {"/holdfast.manage.v1.Manage/GroupFailures", Permission::kInspect, "queue"},
    {"/holdfast.manage.v1.Manage/CountJobs", Permission::kInspect, "queue"},
    {"/holdfast.manage.v1.Manage/GetTask", kNoPermission},
    {"/holdfast.manage.v1.Manage/ListTasks", kNoPermission},
    {"/holdfast.manage.v1.Manage/StartTask", Permission::kManage, "spec.queue"},
    {"/holdfast.manage.v1.Manage/CancelTask", Permission::kManage},

    {"/holdfast.schedule.v1.Schedules/GetSchedule", Permission::kInspect, "queue"},
    {"/holdfast.schedule.v1.Schedules/ListSchedules", Permission::kInspect, "queue"},
    {"/holdfast.schedule.v1.Schedules/PutSchedule", Permission::kManage, "queue", kAlsoEnqueues},
    {"/holdfast.schedule.v1.Schedules/RunSchedule", Permission::kManage, "queue", kAlsoEnqueues},
    {"/holdfast.schedule.v1.Schedules/DeleteSchedule", Permission::kManage, "queue"},
    {"/holdfast.schedule.v1.Schedules/PauseSchedule", Permission::kManage, "queue"},
    {"/holdfast.schedule.v1.Schedules/ResumeSchedule", Permission::kManage, "queue"},
    {"/holdfast.schedule.v1.Schedules/PreviewSchedule", kNoPermission},

    {"/holdfast.v1.Admin/GetNodeInfo", kNoPermission},
    {"/holdfast.v1.Admin/ListReplicas", Permission::kMonitor},

    {"/holdfast.v1.Cluster/GetCluster", Permission::kMonitor},
    {"/holdfast.v1.Cluster/AddMember", Permission::kAdmin},
    {"/holdfast.v1.Cluster/RemoveMember", Permission::kAdmin},
    {"/holdfast.v1.Cluster/ReplaceMember", Permission::kAdmin},
    {"/holdfast.v1.Cluster/PromoteMember", Permission::kAdmin},
    {"/holdfast.v1.Cluster/UpdateMemberAddress", Permission::kAdmin},
    {"/holdfast.v1.Cluster/RaiseFeatureLevel", Permission::kAdmin},
    {"/holdfast.v1.Cluster/TransferLeadership", Permission::kAdmin},

    {"/holdfast.backup.v1.Backup/BeginBackup", Permission::kAdmin},
    {"/holdfast.backup.v1.Backup/ReadBackup", Permission::kAdmin, "", kUnaudited},
    {"/holdfast.backup.v1.Backup/EndBackup", Permission::kAdmin, "", kUnaudited},

    {"/holdfast.auth.v1.Tokens/CreateToken", Permission::kAdmin, "", kTokens},
    {"/holdfast.auth.v1.Tokens/ListTokens", Permission::kAdmin, "", kTokens},
    {"/holdfast.auth.v1.Tokens/RevokeToken", Permission::kAdmin, "", kTokens},
    {"/holdfast.auth.v1.Tokens/GetIdentity", kNoPermission},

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

}  // namespace

const Rule* FindRule(std::string_view action) {
  static const auto* const by_action = [] {
    auto* const rules = new std::unordered_map<std::string_view, const Rule*>();
    for (const Rule& rule : kAccessRules) rules->emplace(rule.action, &rule);
    return rules;
  }();
  const auto found = by_action->find(action);
  return found == by_action->end() ? nullptr : found->second;
}

}  // namespace holdfast::auth
