// What this node's log says about clients that it refuses.
//
// Bounds: one line of a kind in LogLimit::kEveryMicros; at debug level one for each bad request.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_REFUSAL_LOG_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_REFUSAL_LOG_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/log_limit.h"
#include "server/frontend/beanstalk/request.h"

namespace holdfast::beanstalk {

class RefusalLog {
 public:
  // Where this port listens, and where gRPC is served; "": nowhere.
  RefusalLog(std::string address, std::string grpc_address)
      : address_(std::move(address)), grpc_address_(std::move(grpc_address)) {}

  // A client spoke another protocol, and its connection was closed. REQUIRES: IsForeign(flaw).
  void Foreign(Flaw flaw, const std::string& peer);
  // A connection was refused; `limit`: ConnectionLimit::Text().
  void TooMany(const std::string& limit, const std::string& peer);
  // A connection was closed because its client had stalled.
  void Stalled(std::string_view why, const std::string& peer);
  // A command was answered with INTERNAL_ERROR.
  void Failed(std::string_view why, const std::string& peer);

  // Whether Bad() writes anything.
  static bool LogsBad();
  // A request was answered with an error; `why`: WhyRefused().
  static void Bad(std::string_view why, const std::string& peer);

 private:
  const std::string address_;
  const std::string grpc_address_;
  LogLimit foreign_;
  LogLimit too_many_;
  LogLimit stalled_;
  LogLimit failed_;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_REFUSAL_LOG_H_
