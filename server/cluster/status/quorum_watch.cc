#include "server/cluster/status/quorum_watch.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"

namespace holdfast {
namespace {

std::string LossText(const QuorumWatch::View& view) {
  const auto append_id = [](std::string* out, NodeId node) { absl::StrAppend(out, node.value()); };
  return absl::StrCat(view.unreached.size(), " of ", view.voters, " members cannot be reached (",
                      view.unreached.size() == 1 ? "node " : "nodes ",
                      absl::StrJoin(view.unreached, ", ", append_id), ")");
}

}  // namespace

QuorumWatch::Change QuorumWatch::Observe(const View& view, int64_t now_micros) {
  const bool is_reached =
      view.has_leader || view.voters == 0 || 2 * view.unreached.size() < view.voters;
  if (since_ != 0) lasted_micros_ = now_micros - since_;
  if (is_reached) {
    since_ = 0;
    loss_.clear();
    return std::exchange(told_at_, 0) == 0 ? Change::kNone : Change::kBack;
  }
  if (since_ == 0) {
    since_ = now_micros;
    lasted_micros_ = 0;
  }
  if (lasted_micros_ < kPatienceMicros) return Change::kNone;
  loss_ = LossText(view);
  if (told_at_ != 0 && now_micros - told_at_ < kTellAgainMicros) return Change::kNone;
  return std::exchange(told_at_, now_micros) == 0 ? Change::kLost : Change::kStillLost;
}

std::string QuorumText(const QuorumReport& report) {
  return absl::StrCat(
      "no quorum since ",
      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMicros(report.since_wall_micros),
                       absl::UTCTimeZone()),
      ": ", report.loss);
}

}  // namespace holdfast
