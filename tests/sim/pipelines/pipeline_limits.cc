#include "tests/sim/pipelines/pipeline_limits.h"

#include "queue/model/job.h"
#include "server/auth/audit_log.h"
#include "server/auth/caller.h"
#include "server/auth/confined_engine.h"
#include "server/auth/login.h"

namespace holdfast::sim {

// Its thread only writes, and so decides nothing.
struct PipelineLimits::Audit {
  auth::AuditLog log{"/dev/null"};
};

// The token at one process.
struct PipelineLimits::Identity {
  uint64_t incarnation = 0;
  std::shared_ptr<auth::Login> login = std::make_shared<auth::Login>();
  std::unique_ptr<auth::ConfinedEngine> engine;

  void Survey(auth::StoredAmount found) const {
    login->caller->usage().BeginSurvey();
    login->caller->usage().EndSurvey(found);
  }
};

PipelineLimits::PipelineLimits(const PipelinePlan* plan) : plan_(plan) {}

PipelineLimits::~PipelineLimits() = default;

void PipelineLimits::BeginQuota() {
  has_quota_ = plan_->quota_jobs != 0 || plan_->quota_bytes != 0;
  if (has_quota_) audit_ = std::make_unique<Audit>();
}

void PipelineLimits::Lift() {
  full_shards_ = 0;
  has_quota_ = false;
}

void PipelineLimits::Apply(EngineNode* node) const {
  if (plan_->full_shards != 0) node->SetFullDisks(full_shards_);
}

Engine* PipelineLimits::EngineOf(EngineNode* node) {
  Apply(node);
  if (!has_quota_) return &node->engine();
  std::unique_ptr<Identity>& identity = identities_[node->slot()];
  if (identity == nullptr || identity->incarnation != node->incarnation()) {
    identity = std::make_unique<Identity>();
    identity->incarnation = node->incarnation();
    identity->login->caller = std::make_shared<auth::Caller>(auth::Caller::Profile{
        .name = "pipeline",
        .permissions = auth::Permissions::Admin(),
        .limits = {.stored_jobs = plan_->quota_jobs, .stored_bytes = plan_->quota_bytes}});
    identity->engine = std::make_unique<auth::ConfinedEngine>(
        auth::ConfinedEngine::Options{.engine = &node->engine(),
                                      .audit = &audit_->log,
                                      .login = identity->login,
                                      .action = "work",
                                      .scope = ""});
    identity->Survey({stored_jobs_, stored_bytes_});
  }
  return identity->engine.get();
}

void PipelineLimits::Survey(const TravelJudge& judge) {
  if (!has_quota_) return;
  stored_jobs_ = stored_bytes_ = 0;
  for (const auto& [id, place] : judge.places()) {
    ++stored_jobs_;
    stored_bytes_ += CountedBytesOf(place.row);
  }
  for (const auto& [slot, identity] : identities_) identity->Survey({stored_jobs_, stored_bytes_});
}

bool PipelineLimits::ExceedsQuota(uint64_t jobs, uint64_t bytes) const {
  const auto exceeds = [](uint64_t stored, uint64_t more, uint64_t limit) {
    return limit != 0 && more > 0 && stored + more > limit;
  };
  return has_quota_ && (exceeds(stored_jobs_, jobs, plan_->quota_jobs) ||
                        exceeds(stored_bytes_, bytes, plan_->quota_bytes));
}

}  // namespace holdfast::sim
