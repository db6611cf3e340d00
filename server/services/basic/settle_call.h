// One Delete or Fail of the basic API. Usually that is one command.
//
//   (last: notify) ─▶ settle ──ok──────────────────────────────────────────────────────▶ finish
//                       ├──the job is gone─────▶ look for a dead letter──┐
//                       └──the lease has ended─▶ read the job ─▶ settle late ─▶ notify ─▶ finish
//
// The worker's Reserve call may be on another node. It learns of a valid lease's end from the
// shard. In all other cases a notice goes through the log, and this call waits for it. So a worker
// that repeats the call until it gets a verdict also gets its slot back.
//
// Thread-safety: each step starts the next, on any thread. Ownership: it deletes itself.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_SETTLE_CALL_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_SETTLE_CALL_H_

#include <optional>
#include <utility>

#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/jobs/service.h"

namespace holdfast {

class SettleCall {
 public:
  // REQUIRES: this runs on the call's loop.
  static void Start(const CallEnvironment& environment, rpc::Call* call,
                    BasicSettlement settlement);

 private:
  using Step = void (SettleCall::*)(OutcomeCode);

  SettleCall(Engine* engine, rpc::Call* call, BasicSettlement settlement)
      : engine_(engine), call_(call), settlement_(std::move(settlement)) {}

  // Passes the code of the command's only item to `next`, or fails the call.
  void Execute(const CommandBody& body, Step next);
  // Passes the job to `next`, unless it is gone or the read fails.
  void ReadJob(void (SettleCall::*next)(const JobView&));

  void Settle(OutcomeCode = {});
  void Settled(OutcomeCode code);
  void SettleLate(const JobView& view);
  void SettledLate(OutcomeCode code);
  void Reject(const JobView& view);
  void LookForLetter();
  void FreeSlot();
  void Finish(OutcomeCode = {});

  Engine* const engine_;
  rpc::Call* const call_;
  BasicSettlement settlement_;
  bool knows_lapses_ = false;  // the cluster has kLevelOfLapsedLeases
  bool has_expired_ = false;
  std::optional<Failure> failure_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_SETTLE_CALL_H_
