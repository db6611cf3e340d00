// The permission that each method and command of each protocol needs. An action without a rule is
// refused to every identity, and fails tests/api/security:matrix_test.
//
// Thread-safety: constant.

#ifndef HOLDFAST_SERVER_AUTH_RULES_H_
#define HOLDFAST_SERVER_AUTH_RULES_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/auth/permissions.h"

namespace holdfast::auth {

enum RuleTrait : uint16_t {
  kPublic = 1 << 0,   // needs no credentials
  kMayWait = 1 << 1,  // a revocation must end it
  kWorkStream = 1 << 2,
  kAlsoEnqueues = 1 << 3,   // needs `enqueue` for its queue, too
  kUnaudited = 1 << 4,      // a further step of an audited action
  kTokens = 1 << 5,         // audited for anonymous callers, too
  kOrManage = 1 << 6,       // `manage` is as good as its permission
  kAnyPermission = 1 << 7,  // every permission for its queue is as good as `inspect`
  kShowsSecrets = 1 << 8,   // audited if its request has `show_secrets`
  kOrEnqueue = 1 << 9,      // `enqueue` for its queue is as good as its permission
  kYields = 1 << 10,        // may use only half of the caller's burst of calls
};

struct Rule {
  // A gRPC method's path, an HTTP path, or "beanstalkd" and a command.
  std::string_view action;
  // nullopt: every identity may call it, and the handler filters the answer. A queue that the
  // request names still needs `inspect`.
  std::optional<Permission> permission = std::nullopt;
  // The request's field that names queues, with a dot for a nested one. Without a name there, the
  // permission for any queue admits the request, and the ConfinedEngine or the handler limits it.
  std::string_view queue_field = {};
  unsigned traits = 0;
  // Applies instead to a request that names its job by a dedup key. nullptr: none does.
  const Rule* by_key = nullptr;

  bool Has(RuleTrait trait) const { return (traits & trait) != 0; }
  bool IsAudited() const {
    return (permission == Permission::kManage || permission == Permission::kBackup ||
            permission == Permission::kAdmin) &&
           !Has(kUnaudited);
  }
};

// nullptr: there is none. The services between nodes have none: they need a node's certificate.
const Rule* FindRule(std::string_view action);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_RULES_H_
