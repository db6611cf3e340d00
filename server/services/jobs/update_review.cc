#include "server/services/jobs/update_review.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "queue/model/command_warning.h"
#include "server/api/message_options.h"
#include "server/api/setting_warnings.h"
#include "server/api/warning_read.h"
#include "server/auth/caller.h"

namespace holdfast {
namespace {

constexpr uint32_t kFailureModeField = kFieldOf<&QueueOptions::group_failure>;
constexpr uint32_t kOrderFields = kFailureModeField | kFieldOf<&QueueOptions::group_runs> |
                                  kFieldOf<&QueueOptions::group_max_reserved>;
constexpr uint32_t kReviewedGroupsPerPage = 1000;
// For a new queue while the defaults cannot be read. A stopped shard must not block the others.
constexpr RetryPolicy kFallbackBackoff = {.backoff_min = LogDuration::Seconds(1),
                                          .backoff_max = LogDuration::Seconds(60 * 60)};

bool InheritsBackoff(const v1::Queue& queue, uint32_t fields) {
  return (fields & kFieldOf<&QueueOptions::retry>) != 0 && queue.has_retry_policy() &&
         !queue.retry_policy_is_default() && !queue.retry_policy().has_backoff_min();
}

// Only one of its reads is in flight at a time.
class UpdateReview : public std::enable_shared_from_this<UpdateReview> {
 public:
  UpdateReview(Engine* engine, rpc::Call* call, const v1::Queue* given, ReviewedUpdate update,
               std::function<void(const ReviewedUpdate&)> proceed)
      : engine_(engine),
        call_(call),
        given_(given),
        update_(std::move(update)),
        proceed_(std::move(proceed)) {}

  void Begin() { Read(QueueQuery{.queue = given_->name()}, &UpdateReview::OnQueue); }

 private:
  void Read(Query query, void (UpdateReview::*next)(const QueryResult&)) {
    engine_->Ask(std::move(query), [self = shared_from_this(), next](const QueryResult& read) {
      if (!read.status.ok()) return self->call_->Finish(FailureOf(read.status).ToGrpc());
      (*self.*next)(read);
    });
  }

  void OnQueue(const QueryResult& read) {
    const bool exists = !read.queues.empty();
    if (exists) before_ = read.queues.front();
    update_.basis = exists ? RevisionOf(before_) : QueueRevision();
    if (!InheritsBackoff(*given_, update_.put.fields)) return ReviewOrder();
    if (exists) return Inherit(PolicyOr(before_.options.retry, read.default_retry));
    AskForWarning(engine_, call_, TotalsQuery{.stale = true},
                  [self = shared_from_this()](const QueryResult& totals) {
                    self->Inherit(totals.status.ok() ? totals.default_retry : kFallbackBackoff);
                  });
  }

  void Inherit(const RetryPolicy& in_force) {
    update_.put.options.retry = AsOwnPolicy(WithInheritedBackoff(given_->retry_policy(), in_force));
    ReviewOrder();
  }

  void ReviewOrder() {
    PutQueueOptionsCommand& put = update_.put;
    after_ = MergeOptions(before_.options, put.options, put.fields);
    const bool sets_mode = (put.fields & kFailureModeField) != 0;
    const bool names_mode = sets_mode && given_->group_failure() != v1::GROUP_FAILURE_UNSPECIFIED;
    // A reset counts too, so that a repeat of a call with the mask "*" has the same result.
    if (after_.group_runs && after_.group_failure == GroupFailure::kNext && !names_mode &&
        (sets_mode || !before_.options.group_runs)) {
      put.options.group_failure = GroupFailure::kWait;
      put.fields |= kFailureModeField;
    }
    const bool becomes_ordered = IsOrderedByLimit(after_) && !IsOrderedByLimit(before_.options);
    if (!becomes_ordered || before_.groups->overridden.groups == 0) return proceed_(update_);
    ReadGroupsAfter("");
  }

  void ReadGroupsAfter(const std::string& name) {
    Read(GroupListQuery{.queue = given_->name(),
                        .after = name,
                        .limit = kReviewedGroupsPerPage,
                        .only_overridden = true},
         &UpdateReview::OnGroups);
  }

  void OnGroups(const QueryResult& page) {
    for (const JobGroupView& group : page.groups) {
      SettingWarnings found = GroupLimitWarnings(after_, group.name, group.overrides);
      if (found.empty()) continue;
      if (!auth::CallerOf(call_).May(auth::Permission::kInspect, given_->name())) {
        found.front().detail = "A group has its own limit.";
      }
      AddSettingWarnings(found, given_->name(), &update_.warnings);
      const std::optional<Failure> rejection = update_.warnings.Rejection();
      return rejection.has_value() ? call_->Finish(rejection->ToGrpc()) : proceed_(update_);
    }
    page.more ? ReadGroupsAfter(page.last_group) : proceed_(update_);
  }

  Engine* const engine_;
  rpc::Call* const call_;
  const v1::Queue* const given_;
  ReviewedUpdate update_;
  const std::function<void(const ReviewedUpdate&)> proceed_;
  QueueRecord before_;
  QueueOptions after_;
};

}  // namespace

void ReviewQueueUpdate(Engine* engine, rpc::Call* call, const v1::UpdateQueueRequest* request,
                       const PutQueueOptionsCommand& put,
                       std::function<void(const ReviewedUpdate&)> proceed) {
  ReviewedUpdate update = {.put = put, .warnings = CallWarnings(call, engine->Info().level)};
  if ((put.fields & kOrderFields) == 0 && !InheritsBackoff(request->queue(), put.fields)) {
    return proceed(update);
  }
  std::make_shared<UpdateReview>(engine, call, &request->queue(), std::move(update),
                                 std::move(proceed))
      ->Begin();
}

}  // namespace holdfast
