#include "server/auth/permissions.h"

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "server/auth/caller.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

TEST(PermissionsTest, EntryCoversOnlyItsOwnKindAndQueues) {
  const struct {
    const char* entries;
    const char* queue;
    Permission permission;
    bool may;
  } cases[] = {
      {"work:mail", "mail", Permission::kWork, true},
      {"work:mail", "mail2", Permission::kWork, false},
      {"work:mail", "Mail", Permission::kWork, false},
      {"work:mail", "mail", Permission::kEnqueue, false},
      {"work:mail.*", "mail.", Permission::kWork, true},
      {"work:mail.*", "mail.eu.new", Permission::kWork, true},
      {"work:mail.*", "mail", Permission::kWork, false},
      {"work:mail work:mail*", "mail2", Permission::kWork, true},
      {" monitor,\r\n WORK:mail ,", "mail", Permission::kWork, true},
      {"manage:*", "mail", Permission::kInspect, false},
      {"manage:*", "", Permission::kAdmin, false},
      {"monitor", "mail", Permission::kInspect, false},
      {"admin", "mail", Permission::kWork, true},
      {"admin", "", Permission::kMonitor, true},
      {"", "mail", Permission::kWork, false},
  };
  for (const auto& each : cases) {
    const absl::StatusOr<Permissions> parsed = Permissions::Parse({each.entries});
    ASSERT_TRUE(parsed.ok()) << parsed.status();
    EXPECT_EQ(parsed->May(each.permission, each.queue), each.may)
        << each.entries << " for " << NameOf(each.permission) << ":" << each.queue;
  }
}

TEST(PermissionsTest, ScopeIsEmptyOnlyForAllQueues) {
  const struct {
    const char* entries;
    std::string scope;
  } cases[] = {
      {"work:b work:a* work:ab work:a work:b", "a*,b"},
      {"work:a work:*", ""},
      {"admin", ""},
      {"enqueue:*", ","},
  };
  for (const auto& each : cases) {
    const Permissions parsed = Permissions::Parse({each.entries}).value();
    EXPECT_EQ(parsed.ScopeOf(Permission::kWork), each.scope) << each.entries;
    EXPECT_EQ(parsed.MayAll(Permission::kWork), each.scope.empty()) << each.entries;
  }
}

TEST(PermissionsTest, ErrorNamesTheCauseButNoSecret) {
  const struct {
    std::vector<std::string> texts;
    const char* cause;
  } cases[] = {
      {{"read:mail"}, "must begin with"},
      {{"work"}, "needs queues"},
      {{"work:"}, "needs queues"},
      {{"work:a*b"}, "one *"},
      {{"work:**"}, "one *"},
      {{"admin:mail"}, "takes no queues"},
      {{NewSecret()}, "the entry '(secret)'"},
      {std::vector<std::string>(Permissions::kEntriesMax + 1, "monitor"), "more than 32"},
      {std::vector<std::string>(20, "work:" + std::string(100, 'a')), "2000 bytes"},
  };
  for (const auto& each : cases) {
    const absl::Status status = Permissions::Parse(each.texts).status();
    EXPECT_TRUE(absl::StrContains(status.message(), each.cause)) << each.cause << ": " << status;
  }
}

TEST(PermissionsTest, CallerCannotTellForeignQueuesFromMissingOnes) {
  const Caller caller({.name = "app", .permissions = Permissions::Parse({"work:mail"}).value()});
  const auto answer = [&caller](Permission permission, const char* queue) {
    return caller.Check(permission, queue).value_or(Failure()).answer;
  };
  EXPECT_EQ(answer(Permission::kWork, "mail"), nullptr);
  EXPECT_EQ(answer(Permission::kManage, "mail"), &AnswerFor(Trouble::kNotPermitted));
  EXPECT_EQ(answer(Permission::kWork, "billing"), &AnswerFor(OutcomeCode::kQueueNotFound));
}

}  // namespace
}  // namespace holdfast::auth
