#include "server/cluster/security_keeper.h"

#include "base/status_macros.h"
#include "queue/model/feature_level.h"

namespace holdfast {

absl::StatusOr<bool> SecurityKeeper::Observe(const MembersView& members, const Reports& fresh) {
  for (const auto& [node, report] : fresh) latest_[node] = report;
  std::erase_if(latest_,
                [&](const auto& one) { return members.ReplicaOf(one.first) == ReplicaId(); });
  Safeguards elsewhere = 0;
  CredentialSources of_voters = 0;
  for (const auto& [node, report] : latest_) {
    elsewhere |= report.enforced() & kAllGuards;
    if (members.members.at(node).state != MemberState::kVoter) continue;
    of_voters |= report.credential_sources();
  }
  missing_sources_ = of_voters & ~options_.sources;
  enforced_elsewhere_ = elsewhere;
  if (members.level < kLevelOfSafeguards || stance().is_drill) return false;
  const SecurityRecord now = record();
  const SecurityRecord next = Next(members, fresh);
  if (next == now || (next.needed() == 0 && now.needed() == 0)) return false;
  RETURN_IF_ERROR(WriteSecurityRecord(options_.data_dir, next));
  absl::MutexLock lock(&mutex_);
  record_ = next;
  return true;
}

SecurityRecord SecurityKeeper::Next(const MembersView& members, const Reports& fresh) const {
  Safeguards required = record().required;
  Safeguards presumed = stance().Chosen();
  for (const auto& [node, report] : latest_) {
    required |= report.required() & kAllGuards;
    presumed &= report.enforced();
  }
  Safeguards agreed = presumed;
  for (const auto& [node, member] : members.members) {
    // An invited node inherits the record when it joins.
    if (node == options_.self || member.disk == DiskId()) continue;
    const auto report = fresh.find(node);
    agreed &= report == fresh.end() ? 0 : report->second.presumed();
  }
  required |= agreed;
  return {
      .cluster_id = options_.cluster_id, .required = required, .presumed = presumed & ~required};
}

SecurityRecord SecurityKeeper::record() const {
  absl::MutexLock lock(&mutex_);
  return record_;
}

bool SecurityKeeper::LacksAuthSetting() const {
  return !stance().coming_change.empty() && (record().needed() & kTokensGuard) == 0;
}

peer::v1::NodeSecurity SecurityKeeper::Report() const {
  peer::v1::NodeSecurity report;
  report.set_enforced(stance().enforced);
  report.set_credential_sources(options_.sources);
  report.set_lacks_auth_setting(LacksAuthSetting());
  // The nodes that join a drill have no certificates either.
  if (stance().is_drill) return report;
  const SecurityRecord stored = record();
  report.set_presumed(stored.presumed);
  report.set_required(stored.required);
  return report;
}

}  // namespace holdfast
