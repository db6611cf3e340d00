#include "cli/apply/apply_checks.h"

#include <vector>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "proto/holdfast/auth/v1/auth.pb.h"

namespace holdfast {
namespace {

absl::Status CheckStepPermissions(const ApplyStep& step, const auth::Permissions& own) {
  auto needed = step.permissions;
  needed.emplace(needed.begin(), auth::Permission::kManage, step.queue);
  for (const auto& [permission, queue] : needed) {
    if (own.May(permission, queue)) continue;
    return absl::PermissionDeniedError(absl::StrCat(step.place, "the change needs the permission ",
                                                    auth::NameOf(permission), ":", queue));
  }
  return absl::OkStatus();
}

}  // namespace

auth::Permissions FetchOwnPermissions(Client* client) {
  const auto identity = client->Call<auth::v1::Identity>("/holdfast.auth.v1.Tokens/GetIdentity",
                                                         auth::v1::GetIdentityRequest());
  if (!identity.ok() || identity->name().empty()) return auth::Permissions::Admin();
  const std::vector<std::string> entries(identity->allow().begin(), identity->allow().end());
  return auth::Permissions::Parse(entries).value_or(auth::Permissions::Admin());
}

absl::Status CheckApplyPlan(const ApplyPlan& plan, Client* client) {
  if (plan.steps.empty()) return absl::OkStatus();
  const auth::Permissions own = FetchOwnPermissions(client);
  for (const ApplyStep& step : plan.steps) RETURN_IF_ERROR(CheckStepPermissions(step, own));
  return absl::OkStatus();
}

absl::Status AtFilePlace(const std::string& place, const absl::Status& status) {
  absl::Status placed(status.code(), absl::StrCat(place, status.message()));
  status.ForEachPayload([&placed](absl::string_view type, const absl::Cord& payload) {
    placed.SetPayload(type, payload);
  });
  return placed;
}

}  // namespace holdfast
