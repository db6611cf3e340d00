#include "server/auth/gatekeeper.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/monotonic_time.h"
#include "gtest/gtest.h"
#include "server/auth/freshness.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

constexpr char kWorkAction[] = "/holdfast.v1.Holdfast/Work";
constexpr char kBackupAction[] = "/holdfast.backup.v1.Backup/ReadBackup";

// Has the tokens hf_admin, hf_monitor, hf_backup and hf_work:*.
class GatekeeperTest : public ::testing::Test {
 protected:
  using Ends = std::map<std::string, std::string>;

  GatekeeperTest() {
    TokenIndex::Tables tables;
    for (const std::string allow : {"admin", "monitor", "backup", "work:*"}) {
      tables.by_digest[DigestOf("hf_" + allow)] = std::make_shared<Caller>(
          Caller::Profile{.name = allow, .permissions = Permissions::Parse({allow}).value()});
    }
    tokens_.Replace(std::move(tables));
    Confirm();
  }

  // For longer than any test runs.
  void Confirm() { tokens_.freshness().ConfirmAsOf(MonotonicTime::Now() + absl::Hours(1)); }
  void RunOut() { tokens_.freshness().ConfirmAsOf(MonotonicTime::Now() - Freshness::kTrustedFor); }

  std::shared_ptr<const Login> LogIn(const std::string& allow) const {
    std::shared_ptr<const Login> login;
    CHECK(!gatekeeper_.LogIn({.peer = "peer", .secret = "hf_" + allow}, "test", &login));
    return login;
  }
  void Open(const std::string& allow, const char* action) {
    watches_.push_back(gatekeeper_.WatchLogin(
        LogIn(allow), action, [this, name = allow + " " + action](const Failure& why) {
          ends_[name] += why.answer->reason;
        }));
  }
  Ends Ended() {
    gatekeeper_.EndLapsedLogins();
    return std::exchange(ends_, {});
  }

  TokenIndex tokens_;
  JwtCallers jwts_{AuthOptions()};
  AuditLog audit_{""};
  Gatekeeper gatekeeper_{
      {.settings = {}, .data_dir = "", .tokens = &tokens_, .jwts = &jwts_, .audit = &audit_}};
  Ends ends_;
  std::vector<Gatekeeper::Watch> watches_;
};

TEST_F(GatekeeperTest, StaleTokensEndEveryOpenCallThatMovesJobs) {
  Ends expected;
  for (const std::string allow : {"work:*", "admin"}) {
    for (const char* action : {kWorkAction, "/holdfast.v1.Holdfast/Reserve",
                               "/holdfast.v1.Holdfast/EnqueueStream", "beanstalkd"}) {
      Open(allow, action);
      expected[allow + " " + action] = "NODE_UNAVAILABLE";
    }
  }
  Open("admin", kBackupAction);
  EXPECT_EQ(Ended(), Ends());
  RunOut();
  EXPECT_EQ(Ended(), expected);
  EXPECT_EQ(Ended(), Ends());
}

TEST_F(GatekeeperTest, ConnectionThatOpensOnAStaleNodeStaysUntilTheNextOutage) {
  tokens_.freshness().ConfirmAsOf(MonotonicTime::Now() - 2 * Freshness::kTrustedFor);
  Open("monitor", "beanstalkd");
  EXPECT_EQ(Ended(), Ends());
  Confirm();
  EXPECT_EQ(Ended(), Ends());
  RunOut();
  EXPECT_EQ(Ended(), (Ends{{"monitor beanstalkd", "NODE_UNAVAILABLE"}}));
}

TEST_F(GatekeeperTest, StaleNodeServesOnlyTheWorkOfOperators) {
  RunOut();
  const struct {
    const char* allow;
    const char* action;
    bool is_served;
  } cases[] = {
      {"work:*", kWorkAction, false},
      {"work:*", "/holdfast.v1.Holdfast/ListQueues", false},
      {"monitor", "/metrics", true},
      {"admin", "/holdfast.v1.Holdfast/ListJobs", true},
      {"admin", "/holdfast.v1.Cluster/TransferLeadership", true},
      {"admin", kBackupAction, true},
      {"backup", kBackupAction, true},
      {"backup", "/metrics", false},
      {"admin", kWorkAction, false},
      {"admin", "/holdfast.v1.Holdfast/PurgeQueue", false},
      {"admin", "beanstalkd put", false},
  };
  for (const auto& each : cases) {
    const std::optional<Failure> failure =
        gatekeeper_.Admit(*LogIn(each.allow), *FindRule(each.action), {}, 0);
    EXPECT_EQ(failure ? std::string(failure->answer->reason) : "OK",
              each.is_served ? "OK" : "NODE_UNAVAILABLE")
        << each.allow << " " << each.action;
  }
}

TEST_F(GatekeeperTest, KnownRevocationIsReportedAsSuchOnAStaleNode) {
  Open("admin", kBackupAction);
  LogIn("admin")->caller->Revoke();
  RunOut();
  EXPECT_EQ(Ended(), (Ends{{std::string("admin ") + kBackupAction, "NOT_AUTHENTICATED"}}));
}

}  // namespace
}  // namespace holdfast::auth
