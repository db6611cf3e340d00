#include "client/verdict.h"

#include <algorithm>

#include "client/duration.h"

namespace holdfast {
namespace {

// The server would refuse the whole verdict for a hold outside this range.
google::protobuf::Duration ClampedHold(absl::Duration length) {
  return ToProto(std::clamp(length, absl::ZeroDuration(), absl::Hours(1)));
}

}  // namespace

v1::Settlement ToSettlement(const Verdict& verdict, const v1::Lease& lease) {
  v1::Settlement settlement;
  switch (verdict.kind) {
    case Verdict::Kind::kDelete:
      *settlement.mutable_delete_jobs()->add_leases() = lease;
      break;
    case Verdict::Kind::kBury:
      *settlement.mutable_bury_jobs()->add_leases() = lease;
      if (verdict.reason.has_value()) {
        *settlement.mutable_bury_jobs()->mutable_failure() = ToReport(*verdict.reason);
      }
      break;
    case Verdict::Kind::kReturn:
    case Verdict::Kind::kFail: {
      v1::ReleaseRequest* release = settlement.mutable_release_jobs();
      *release->add_leases() = lease;
      release->set_mode(verdict.kind == Verdict::Kind::kFail ? v1::RELEASE_MODE_FAIL
                                                             : v1::RELEASE_MODE_RETURN);
      if (verdict.delay.has_value()) *release->mutable_delay() = ToProto(*verdict.delay);
      if (verdict.hold.has_value()) *release->mutable_hold_queue() = ClampedHold(*verdict.hold);
      if (verdict.hold_group.has_value()) {
        *release->mutable_hold_group() = ClampedHold(*verdict.hold_group);
      }
      if (verdict.kind == Verdict::Kind::kFail) {
        *release->mutable_failure() = ToReport(verdict.reason.value_or(FailureReason()));
      }
      break;
    }
  }
  return settlement;
}

}  // namespace holdfast
