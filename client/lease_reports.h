// A worker's reports of which leases it has from its broken streams. The cluster then returns the
// other jobs of those streams, which never arrived.
//
// A report is repeated until it succeeds or gets a lasting error, for at most 10 minutes. Without
// it, the lost jobs only wait for their leases to expire, so a failure is not logged.
//
// Bounds: 16 reports, each with one call in flight. Further reports are dropped.
// Thread-safety: thread-compatible. Only Add may be called on a thread of gRPC's.

#ifndef HOLDFAST_CLIENT_LEASE_REPORTS_H_
#define HOLDFAST_CLIENT_LEASE_REPORTS_H_

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/background_call.h"
#include "client/nodes.h"
#include "client/settlements.h"
#include "proto/holdfast/v1/work.pb.h"

namespace holdfast {

class LeaseReports {
 public:
  static constexpr size_t kLeasesMax = 50'000;

  // `leases`: at least all from that stream that may still be valid. With more than kLeasesMax,
  // nothing is reported. REQUIRES: the stream's reader has ended.
  void Add(const std::string& stream_key, const std::vector<std::string>& queues,
           const std::vector<LeaseKey>& leases);
  // Takes in the results of earlier calls, and starts those that are due. Does not block.
  void SendDue(const Node& node, absl::Duration timeout);
  // Blocks until no report is left, for at most half a second. Then it drops the rest.
  void Flush(const Node& node);

  bool empty() const { return reports_.empty(); }

 private:
  struct Report {
    v1::ReportLeasesRequest request;
    MonotonicTime give_up_at;
    MonotonicTime send_at;
    absl::Duration pause;
    std::unique_ptr<BackgroundCall<v1::ReportLeasesResponse>> call;  // nullptr: none in flight
  };
  // False: the report needs no further call.
  static bool Advance(const Node& node, absl::Duration timeout, Report* report);

  std::list<Report> reports_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_LEASE_REPORTS_H_
