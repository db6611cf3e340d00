#include "server/auth/token_expiry.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast::auth {
namespace {

absl::Time DayNumber(double day) { return absl::UnixEpoch() + absl::Hours(24 * day); }

TEST(TokenExpiry, OnlyAnExpiryThatStopsAClientIsReported) {
  constexpr double kSecond = 1.0 / 86'400;
  // In days since the token's creation. `other` is when a token like it was created.
  const struct {
    const char* what;
    double expires, presented, other, now;
    bool is_reported;
  } cases[] = {{"before the notice", 90, 75, 0, 75, false},
               {"in the notice", 90, 77, 0, 77, true},
               {"before a shorter notice", 10, 7, 0, 7, false},
               {"in a shorter notice", 10, 9, 0, 9, true},
               {"a weekly job", 90, 73, 0, 80, true},
               {"abandoned", 90, 60, 0, 80, false},
               {"its worker exited at the expiry", 90, 90, 0, 90.5, true},
               {"expired and forgotten", 90, 90, 0, 92, false},
               {"still rejected", 90, 200, 0, 200, true},
               {"rotated", 90, 79.9, 79, 80, false},
               {"rotated at the expiry", 90, 90, 79, 90 + 60 * kSecond, false},
               {"rotated but not deployed", 90, 80, 79, 80, true},
               {"a sibling is no successor", 90, 79, 1, 80, true},
               {"brief", 1, 0.99, 0, 0.99, false},
               {"brief, rejected once", 1, 1 + kSecond, 0, 1 + 60 * kSecond, false},
               {"brief, still rejected", 1, 1 + 9 * kSecond, 0, 1 + 60 * kSecond, true},
               {"brief, given up", 1, 1.1, 0, 1.2, false}};
  for (const auto& each : cases) {
    const std::vector<TokenLife> tokens = {
        {.expires = DayNumber(each.expires),
         .idle = DayNumber(each.now) - DayNumber(each.presented)},
        {.created = DayNumber(each.other), .idle = absl::ZeroDuration()},
        {.permissions_hash = 1, .created = DayNumber(each.now), .expires = DayNumber(1000)}};
    EXPECT_EQ(TokenExpiryFindings(tokens, DayNumber(each.now)).size(), each.is_reported ? 1U : 0U)
        << each.what;
  }
}

TEST(TokenExpiry, TheEarliestAreNamedAndTheRestCounted) {
  std::vector<TokenLife> tokens;
  for (int day = 99; day >= 90; --day) {
    tokens.push_back(
        {.name = std::to_string(day), .expires = DayNumber(day), .idle = absl::ZeroDuration()});
  }
  const std::vector<std::string> findings = TokenExpiryFindings(tokens, DayNumber(90));
  ASSERT_EQ(findings.size(), kExpiringTokensNamedMax + 1);
  EXPECT_TRUE(findings[0].starts_with("the token '90' expired while in use, at 1970-04-01T00:00"));
  EXPECT_TRUE(findings[1].starts_with("the token '91' is in use and expires at"));
  EXPECT_TRUE(findings.back().starts_with("in all, 10 tokens"));
}

}  // namespace
}  // namespace holdfast::auth
