// The next steps that `holdfast cluster recover` prints.
//
// A printed command is complete and quoted, and ends its line. It never has --force. Where a value
// is unknown, the advice is in words, or names the command's help.
//
// Thread-safety: thread-compatible. Ownership: the configuration and the node outlive it.

#ifndef HOLDFAST_SERVER_DAEMON_RECOVER_ADVICE_H_
#define HOLDFAST_SERVER_DAEMON_RECOVER_ADVICE_H_

#include <string>
#include <utility>
#include <vector>

#include "server/cluster/members/membership.h"
#include "server/cluster/recovery/recovery_verdict.h"
#include "server/config/recover_config.h"
#include "server/daemon/stopped_node.h"

namespace holdfast {

class RecoverAdvice {
 public:
  // `as_owner`: the result of ActAsOwnerOf.
  RecoverAdvice(const RecoverConfig* config, const StoppedNode* node,
                std::vector<std::string> as_owner)
      : config_(*config), node_(*node), as_owner_(std::move(as_owner)) {}

  // All objections, and the better step, on one line. REQUIRES: the verdict refuses.
  std::string Refusal(const RecoveryVerdict& verdict, const MembersView& members) const;
  // This command for the same node, with other flags.
  std::string Recover(std::vector<std::string> flags) const;

  struct Start {
    std::string lines;
    std::string command;  // "": any command might lack the node's security settings
  };
  Start ToServe() const;
  // On loopback, and without pushes.
  Start ToDrill() const;

 private:
  std::string BetterStep(const RecoveryObjection& refusal, const MembersView& members) const;
  std::string Serve(const std::vector<std::string>& flags) const;

  const RecoverConfig& config_;
  const StoppedNode& node_;
  const std::vector<std::string> as_owner_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVER_ADVICE_H_
