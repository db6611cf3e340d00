#include "client/worker_outage.h"

#include "absl/strings/str_cat.h"
#include "client/foreign_response.h"
#include "client/status.h"

namespace holdfast {

bool WorkerOutage::Record(const absl::Status& why, MonotonicTime now) {
  constexpr absl::Duration kLogEvery = absl::Seconds(30);
  // A node that dies also closes its connections, but it accepts no new ones.
  constexpr absl::Duration kNodeIsGoneAfter = absl::Seconds(5);
  if (!has_begun()) begun_ = silent_since_ = now;
  const bool accepts = IsClosedByPeer(why) || absl::IsDeadlineExceeded(why);
  if (!IsForeign(why) && (!accepts || now - begun_ < kNodeIsGoneAfter)) return false;
  silent_since_ = now;
  proxy_error_ = std::string(why.message());
  if (now < next_log_) return false;
  next_log_ = now + kLogEvery;
  return true;
}

void WorkerOutage::End() {
  begun_ = silent_since_ = MonotonicTime::InfiniteFuture();
  proxy_error_.clear();
}

absl::Status WorkerOutage::Check(std::optional<absl::Duration> give_up, MonotonicTime now) const {
  const absl::Duration limit = give_up.value_or(kDefaultGiveUp);
  if (now - (give_up.has_value() ? begun_ : silent_since_) < limit) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("the server could not be reached for ",
                                             absl::FormatDuration(limit), has_proxy() ? ": " : "",
                                             proxy_error_));
}

}  // namespace holdfast
