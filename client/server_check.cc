#include "client/server_check.h"

#include <algorithm>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/grpc_deadline.h"
#include "base/printable.h"
#include "client/status.h"

namespace holdfast {
namespace {

constexpr uint32_t kOldestMinorVersion = 5;

bool IsBeforeOldestVersion(const std::string& version) {
  uint32_t minor = 0;
  return version.starts_with("0.") &&
         absl::SimpleAtoi(version.substr(2, version.find('.', 2) - 2), &minor) &&
         minor < kOldestMinorVersion;
}

grpc::Status ServerTooOld(const std::string& message) {
  return ErrorWithReason(grpc::UNIMPLEMENTED, "SERVER_TOO_OLD", message);
}

}  // namespace

grpc::Status ServerCheck::Run(v1::Admin::Stub* admin, MonotonicTime deadline, uint32_t level) {
  if (HasPassed(level)) return grpc::Status::OK;
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(deadline));
  v1::NodeInfo info;
  const grpc::Status status = admin->GetNodeInfo(&context, v1::GetNodeInfoRequest(), &info);
  return status.ok() ? Judge(info, level) : status;
}

grpc::Status ServerCheck::Judge(const v1::NodeInfo& info, uint32_t level) {
  const std::string node = "the node has version " + Printable(info.version());
  if (IsBeforeOldestVersion(info.version())) {
    return ServerTooOld(absl::StrCat(node, ", but this client needs 0.", kOldestMinorVersion,
                                     ".0 or later. Upgrade the servers first"));
  }
  const uint32_t known = std::max(info.feature_level(), kOldestServerLevel);
  level_.store(known);
  if (known >= level) return grpc::Status::OK;
  return ServerTooOld(absl::StrCat(node, ", and lacks feature level ", level,
                                   ", which this call needs. Upgrade the servers first, then run "
                                   "holdfast cluster upgrade"));
}

}  // namespace holdfast
