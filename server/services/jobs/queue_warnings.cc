#include "server/services/jobs/queue_warnings.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "server/api/key_rival.h"
#include "server/api/message_view.h"
#include "server/api/setting_warnings.h"
#include "server/api/warning_read.h"
#include "server/auth/caller.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

constexpr uint32_t kReviewedFields =
    kFieldOf<&QueueOptions::ttl> | kFieldOf<&QueueOptions::retry> |
    kFieldOf<&QueueOptions::dead_letter_queue> | kFieldOf<&QueueOptions::group_failure> |
    kFieldOf<&QueueOptions::group_runs> | kFieldOf<&QueueOptions::group_max_reserved>;
constexpr uint32_t kReviewedRowsMax = 1000;
constexpr uint64_t kReviewedLetterBytesMax = 1 << 20;
constexpr uint64_t kReviewedKickBytesMax = 4 << 20;
// For each kind of thing. A rejection's message must fit into a gRPC trailer.
constexpr size_t kDeletedNamesBytesMax = 300;
// Long enough for an election.
constexpr absl::Duration kStrictReviewTimeout = absl::Seconds(5);

// Reads from the shard that the call will change. If the client rejects warnings, an unchecked
// change must not go ahead, so a failed read ends the call instead of reaching `done`.
void ReadForReview(const ChangeReview& review, Query query, QueryDone done) {
  rpc::Call* const call = review.call;
  if (call->Metadata(kRejectWarningsHeader).empty()) {
    return AskForWarning(review.engine, call, std::move(query), std::move(done));
  }
  auto insist = [call, done = std::move(done)](QueryResult read) mutable {
    if (read.status.ok()) return std::move(done)(std::move(read));
    const absl::Status why = absl::UnavailableError(absl::StrCat(
        "could not check the change for warnings (", read.status.message(), "); nothing was done"));
    call->Finish(FailureOf(why).ToGrpc());
  };
  AskForWarning(review.engine, call, std::move(query), std::move(insist), kStrictReviewTimeout);
}

void EndReview(const ChangeReview& review, std::string_view queue, const SettingWarnings& found) {
  CallWarnings warnings(review.call);
  AddSettingWarnings(found, queue, &warnings);
  if (const auto rejection = warnings.Rejection()) return review.call->Finish(rejection->ToGrpc());
  review.proceed(warnings);
}

void AppendFound(const SettingWarnings& more, SettingWarnings* all) {
  all->insert(all->end(), more.begin(), more.end());
}

bool MayInspectReviewed(const ChangeReview& review, std::string_view queue) {
  return auth::CallerOf(review.call).May(auth::Permission::kInspect, queue);
}

// For a queue that becomes ordered. It warns of the first group with another limit.
void ReviewOverrides(const std::string& queue, const QueueOptions& after, SettingWarnings found,
                     const ChangeReview& review) {
  auto judge = [queue, after, found = std::move(found), review](const QueryResult& read) mutable {
    for (const JobGroupView& group : read.groups) {
      AppendFound(GroupLimitWarnings(after, group.name, group.overrides), &found);
      if (found.empty() || found.back().kind != &kWarnGroupLimitBreaksOrder) continue;
      if (!MayInspectReviewed(review, queue)) found.back().detail = "A group has its own limit.";
      break;
    }
    EndReview(review, queue, found);
  };
  ReadForReview(review,
                GroupListQuery{.queue = queue, .limit = kReviewedRowsMax, .only_overridden = true},
                std::move(judge));
}

// Other queues may share the dead letter queue, so this checks the origin of its last jobs. It
// reads one page, because DeadLetterCensus needs a thread that may block.
void ReviewDeadLettersOf(const QueueRecord& source, const ChangeReview& review) {
  const std::string& target = source.options.dead_letter_queue;
  const auto judge = [queue = source.name, target, review](const QueryResult& read) {
    CallWarnings warnings;
    const auto failed_here = [&queue](const JobView& job) { return OriginOfLetter(job) == queue; };
    if (std::ranges::any_of(read.jobs, failed_here)) {
      warnings.Add(kWarnDeadLettersElsewhere, queue,
                   absl::StrCat("Jobs are waiting in its dead letter queue, ", target, "."));
    }
    review.proceed(warnings);
  };
  const JobListQuery last_jobs = {.queue = target,
                                  .after = {},
                                  .limit = kReviewedRowsMax,
                                  .payload_bytes_max = kReviewedLetterBytesMax,
                                  .stale = true,
                                  .order = SetOrder::kDescending};
  AskForWarning(review.engine, review.call, last_jobs, judge);
}

// Lists what a deletion takes besides the jobs: subscribers, then schedules, then batches.
class DeletionReview : public std::enable_shared_from_this<DeletionReview> {
 public:
  DeletionReview(std::string queue, ChangeReview review)
      : queue_(std::move(queue)), review_(std::move(review)) {}

  void Begin() { Read(QueueQuery{.queue = queue_}, &DeletionReview::OnQueue); }

 private:
  struct Noun {
    const char* one;
    const char* many;
  };

  void Read(Query query, void (DeletionReview::*next)(const QueryResult&)) {
    ReadForReview(
        review_, std::move(query),
        [self = shared_from_this(), next](const QueryResult& read) { (*self.*next)(read); });
  }

  void OnQueue(const QueryResult& read) {
    if (read.queues.empty()) return End();
    record_ = read.queues.front();
    if (record_.push != nullptr) {
      const PushSettings push = DecodePushSettings(record_.push->settings).value_or(PushSettings());
      List({"subscriber", "subscribers"}, push.subscribers, read,
           [](const PushSubscriber& each) { return SubscriberLabel(each.name); });
    }
    if (record_.schedule_bytes == 0) return OnSchedules(QueryResult());
    Read(ScheduleListQuery{.queue = queue_, .limit = kReviewedRowsMax},
         &DeletionReview::OnSchedules);
  }

  void OnSchedules(const QueryResult& read) {
    List({"schedule", "schedules"}, read.schedules, read,
         [](const ScheduleView& each) { return each.key.name; });
    Read(BatchListQuery{.queue = queue_, .only_running = true, .limit = kReviewedRowsMax},
         &DeletionReview::OnBatches);
  }

  void OnBatches(const QueryResult& read) {
    List({"unfinished batch", "unfinished batches"}, read.batches, read,
         [](const BatchRow& each) { return each.name; });
    End();
  }

  void End() {
    if (parts_.empty()) return EndReview(review_, queue_, {});
    // These alone surprise nobody.
    Count({"group's overrides", "groups' overrides"}, record_.groups->overridden.groups);
    Count({"finished job", "finished jobs"}, record_.finished->jobs);
    EndReview(review_, queue_,
              {{&kWarnQueueDeleteRemovesMore,
                absl::StrCat("The deletion includes ", absl::StrJoin(parts_, " and "), ".")}});
  }

  void Count(Noun noun, uint64_t count) {
    if (count > 0) parts_.push_back(absl::StrCat(count, " ", count == 1 ? noun.one : noun.many));
  }

  // Adds a part such as "2 schedules (hourly, nightly)".
  template <class Item, class NameOf>
  void List(Noun noun, const std::vector<Item>& items, const PagePart& page, NameOf name_of) {
    if (items.empty()) return;
    Count(noun, items.size());
    if (page.more) parts_.back().insert(0, "more than ");
    if (!MayInspectReviewed(review_, queue_)) return;
    std::string names;
    for (const Item& item : items) {
      const std::string name = Printable(name_of(item));
      const bool fits = names.size() + name.size() <= kDeletedNamesBytesMax;
      absl::StrAppend(&names, names.empty() ? "" : ", ", fits ? name : "...");
      if (!fits) break;
    }
    absl::StrAppend(&parts_.back(), " (", names, ")");
  }

  const std::string queue_;
  const ChangeReview review_;
  QueueRecord record_;
  std::vector<std::string> parts_;
};

// Reads the queue, then the jobs to kick, then who has their keys. It ends at the first rival.
class KickReview : public std::enable_shared_from_this<KickReview> {
 public:
  explicit KickReview(ChangeReview review) : review_(std::move(review)) {}

  void Begin(const v1::KickRequest& request) {
    limit_ = std::min(request.max_jobs(), kJobsCheckedForRivalsMax);
    Read(QueueQuery{.queue = request.queue(), .stale = true}, &KickReview::OnQueue);
  }

  void Begin(const v1::KickJobsRequest& request) {
    for (const uint64_t id : request.job_ids()) {
      if (ids_.size() < kJobsCheckedForRivalsMax) ids_.emplace_back(id);
    }
    if (ids_.empty()) return End();
    Read(JobQuery{.job = ids_.front(), .stale = true, .with_payload = false},
         &KickReview::OnFirstJob);
  }

 private:
  void Read(Query query, void (KickReview::*next)(const QueryResult&)) {
    const absl::Duration left = deadline_ - MonotonicTime::Now();
    if (left <= absl::ZeroDuration()) return End();
    AskForWarning(
        review_.engine, review_.call, std::move(query),
        [self = shared_from_this(), next](const QueryResult& read) { (*self.*next)(read); }, left);
  }

  void OnFirstJob(const QueryResult& read) {
    if (read.jobs.empty()) return CheckNext();
    Read(QueueQuery{.queue = read.jobs.front().queue, .stale = true}, &KickReview::OnQueue);
  }

  void OnQueue(const QueryResult& read) {
    if (read.queues.empty() || read.queues.front().dedup_count == 0) return End();
    if (!ids_.empty()) return CheckNext();
    Read(JobListQuery{.queue = read.queues.front().name,
                      .state = JobState::kBuried,
                      .after = {},
                      .limit = limit_,
                      .payload_bytes_max = kReviewedKickBytesMax,
                      .stale = true},
         &KickReview::OnJobs);
  }

  void OnJobs(const QueryResult& read) {
    jobs_ = read.jobs;
    CheckNext();
  }

  void CheckNext() {
    for (; !jobs_.empty(); jobs_.pop_back()) {
      if (const auto query = QueryForRivalOf(jobs_.back())) return Read(*query, &KickReview::OnKey);
    }
    if (ids_.empty()) return End();
    const JobId id = ids_.back();
    ids_.pop_back();
    Read(JobQuery{.job = id, .stale = true}, &KickReview::OnJobs);
  }

  void OnKey(const QueryResult& read) {
    const JobView& job = jobs_.back();
    if (const std::string detail = DescribeRival(job, read); !detail.empty()) {
      warnings_.Add(kWarnKickDoublesJob, job.queue,
                    MayInspectReviewed(review_, job.queue) ? detail : "");
      return End();
    }
    jobs_.pop_back();
    CheckNext();
  }

  void End() const { review_.proceed(warnings_); }

  const ChangeReview review_;
  const MonotonicTime deadline_ = MonotonicTime::Now() + kWarningReadTimeout;
  uint32_t limit_ = 0;
  std::vector<JobId> ids_;     // not read yet
  std::vector<JobView> jobs_;  // not checked yet
  CallWarnings warnings_;
};

}  // namespace

void ReviewKick(const v1::KickRequest& request, const ChangeReview& review) {
  if (request.from() == v1::KICK_FROM_DELAYED) return review.proceed(CallWarnings());
  std::make_shared<KickReview>(review)->Begin(request);
}

void ReviewKick(const v1::KickJobsRequest& request, const ChangeReview& review) {
  std::make_shared<KickReview>(review)->Begin(request);
}

void ReviewQueueUpdate(const v1::UpdateQueueRequest* request, const PutQueueOptionsCommand& put,
                       const ChangeReview& review) {
  if ((put.fields & kReviewedFields) == 0) return review.proceed(CallWarnings());
  const auto judge = [request, put, review](const QueryResult& read) {
    const bool is_new = read.code == OutcomeCode::kQueueNotFound;
    if (read.queues.empty() && !is_new) return review.proceed(CallWarnings());
    const QueueRecord before = is_new ? QueueRecord() : read.queues.front();
    const QueueOptions after = MergeOptions(before.options, put.options, put.fields);
    SettingWarnings found = OptionWarnings(after, put.fields);
    if (!request->retroactive_ttl()) {
      AppendFound(TtlWarnings(before.options, after, before.ttl_count), &found);
    }
    if ((put.fields & kFieldOf<&QueueOptions::retry>) != 0 && after.retry != RetryPolicy()) {
      // A missing queue's result lacks the defaults, which usually have a backoff.
      const RetryPolicy in_force =
          is_new ? RetryPolicy{.backoff_min = LogDuration::Seconds(1), .backoff_max = {}}
                 : PolicyOr(before.options.retry, read.default_retry);
      AppendFound(RetryWarnings(request->queue().retry_policy(), in_force), &found);
    }
    if (before.groups->overridden.groups > 0 && IsOrderedByLimit(after) &&
        !IsOrderedByLimit(before.options)) {
      return ReviewOverrides(before.name, after, std::move(found), review);
    }
    EndReview(review, put.queue, found);
  };
  ReadForReview(review, QueueQuery{.queue = request->queue().name()}, judge);
}

void ReviewDefaultRetry(const v1::RetryPolicy* policy, const ChangeReview& review) {
  if (!OmitsBackoff(*policy)) return review.proceed(CallWarnings());
  ReadForReview(review, TotalsQuery(), [policy, review](const QueryResult& read) {
    EndReview(review, "", RetryWarnings(*policy, read.default_retry));
  });
}

void ReviewGroupUpdate(const UpdateGroupCommand& update, const ChangeReview& review) {
  if ((update.fields & kOverrideMaxReserved) == 0 ||
      update.overrides.max_reserved.value_or(1) == 1) {
    return review.proceed(CallWarnings());
  }
  const auto judge = [update, review](const QueryResult& read) {
    if (read.queues.empty()) return review.proceed(CallWarnings());
    EndReview(review, update.queue,
              GroupLimitWarnings(read.queues.front().options, update.group, update.overrides));
  };
  ReadForReview(review, QueueQuery{.queue = std::string(update.queue)}, judge);
}

void ReviewQueueResume(const std::string& queue, const ChangeReview& review) {
  const auto judge = [queue, review](const QueryResult& read) {
    const bool ends_both = !read.queues.empty() && read.queues.front().held_until > read.now &&
                           read.queues.front().paused_until > read.now;
    CallWarnings warnings;
    if (ends_both) warnings.Add(kWarnResumeEndsPause, queue);
    review.proceed(warnings);
  };
  AskForWarning(review.engine, review.call, QueueQuery{.queue = queue}, judge);
}

void ReviewEmptyKick(const std::string& queue, const ChangeReview& review) {
  const auto read_target = [review](const QueryResult& read) {
    const QueueRecord source = read.queues.empty() ? QueueRecord() : read.queues.front();
    const std::string& target = source.options.dead_letter_queue;
    if (target.empty() || !MayInspectReviewed(review, target))
      return review.proceed(CallWarnings());
    ReviewDeadLettersOf(source, review);
  };
  AskForWarning(review.engine, review.call, QueueQuery{.queue = queue, .stale = true}, read_target);
}

void ReviewQueueDelete(const std::string& queue, const ChangeReview& review) {
  std::make_shared<DeletionReview>(queue, review)->Begin();
}

}  // namespace holdfast
