#include "tests/sim/scale/job_judge.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"

namespace holdfast::sim::scale {

size_t JobJudge::Add(const std::string& queue) {
  stories_.push_back({.queue = queue});
  return stories_.size() - 1;
}

void JobJudge::Fail(const char* rule, size_t key, const std::string& what) {
  const Story& story = stories_[key];
  cluster_->world().Fail(
      rule, absl::StrCat("job ", story.id.value(), " of queue ", story.queue, " in shard ",
                         ShardOfQueue(story.queue, cluster_->shape().shards).value(), " ", what));
}

void JobJudge::Identify(size_t key, JobId id) {
  Story& story = stories_[key];
  if (story.id == JobId()) story.id = id;
  if (id != JobId() && id != story.id) {
    Fail("each job exists once", key, absl::StrCat("is also job ", id.value()));
  }
  if (story.is_refused && story.id != JobId()) Fail("each job exists once", key, "was refused");
}

void JobJudge::OnAcknowledged(size_t key, JobId id) {
  ++cluster_->world().stats().acknowledged;
  stories_[key].acknowledged_at = cluster_->world().now();
  Identify(key, id);
}

void JobJudge::OnRefused(size_t key) {
  stories_[key].is_refused = true;
  Identify(key, JobId());
}

bool JobJudge::IsForfeit(const HeldLease& lease) const {
  const ShardId shard = ShardOfQueue(stories_[lease.key].queue, cluster_->shape().shards);
  return cluster_->judge(shard).LostAt(lease.node) >= lease.asked_at;
}

void JobJudge::OnLeased(const HeldLease& lease) {
  Identify(lease.key, lease.job.id);
  Story& story = stories_[lease.key];
  if (story.done_at < lease.asked_at) Fail("a delete is final", lease.key, "is leased again");
  for (const HeldLease& other : story.leases) {
    // Answers may cross.
    const HeldLease& first = other.job.token < lease.job.token ? other : lease;
    const Job& second = other.job.token < lease.job.token ? lease.job : other.job;
    const bool overlap = second.due < first.job.due + second.current_lease;
    if (other.job.token != lease.job.token && (!overlap || IsForfeit(first))) continue;
    Fail("one valid lease", lease.key,
         absl::StrCat("has leases ", first.job.token.value(), " and ", second.token.value()));
  }
  story.leases.push_back(lease);
}

void JobJudge::OnSettled(const HeldLease& lease, OutcomeCode code, LogTime now) {
  if (code == OutcomeCode::kOk) return OnDone(lease.key);
  if (now >= lease.job.due || IsForfeit(lease)) return;
  if (code == OutcomeCode::kJobNotFound && stories_[lease.key].may_be_cancelled) return;
  Fail(code == OutcomeCode::kJobNotFound ? "no acknowledged job is lost"
                                         : "only lost nodes lose leases",
       lease.key, absl::StrCat("cannot be deleted by its worker at node ", lease.node.value()));
}

void JobJudge::OnDone(size_t key) {
  if (stories_[key].is_over()) Fail("each job is done once", key, "is deleted again");
  stories_[key].done_at = cluster_->world().now();
}

void JobJudge::OnLookedUp(size_t key, int64_t began, Presence presence) {
  ++cluster_->world().stats().reads;
  const Story& story = stories_[key];
  if (presence == Presence::kPresent && story.done_at < began) {
    Fail("a delete is final", key, "is found again");
  } else if (presence == Presence::kGone && !story.may_be_done) {
    Fail("no acknowledged job is lost", key, "is not found");
  }
}

}  // namespace holdfast::sim::scale
