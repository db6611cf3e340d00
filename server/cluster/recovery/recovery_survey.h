// How a node that does not serve asks the other members for their replicas, and reports its own.
//
// The RPC: Report.GetReport with for_recovery (proto/holdfast/peer/v1/peer.proto). It changes
// nothing, and needs no token. With TLS it needs the certificate of a node.

#ifndef HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_SURVEY_H_
#define HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_SURVEY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "rpc/service.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/recovery/recovery_check.h"

namespace holdfast {

class SecureDialer;

struct RecoverySurvey {
  MembersView members = {};  // the latest that this node or a responding one has
  RespondingNodes responding = {};
  std::map<NodeId, std::string> silent = {};  // the other members, with the reason
  // Of the silent ones, ascending.
  std::vector<NodeId> rejecting = {};  // they run, but the handshake or the certificate fails
  std::vector<NodeId> recovered = {};  // their disks belong to another cluster now
  std::vector<NodeId> starting = {};   // recovered, but they do not serve yet
  bool original_runs = false;          // at this node's own address, so this disk is a copy
};

enum class OwnAddress : uint8_t { kSkip, kAsk };

// Asks all other members at once, and once more if they know later members. Each round takes at
// most 3 s, plus handshake_probe.h for the members whose connection failed.
// `dialer`: nullptr for plaintext. Thread-safety: a function without state.
RecoverySurvey SurveyForRecovery(const Identity& self, MembersView members,
                                 const SecureDialer* dialer, OwnAddress own = OwnAddress::kSkip);

// Responds to the surveys of other nodes while this one waits with a recovery of its own. For all
// other callers the node is still down. Thread-safety: thread-safe.
class WaitingReporter final : public rpc::Service {
 public:
  // `why_not`: the message for those other callers.
  WaitingReporter(const Identity& self, const RespondingNode& own, std::string why_not);

  void GetReport(rpc::Call* call, const peer::v1::GetReportRequest* request,
                 peer::v1::NodeReport* response);

 private:
  peer::v1::NodeReport report_;
  const std::string why_not_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_RECOVERY_RECOVERY_SURVEY_H_
