#include "server/config/safeguards.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

constexpr Safeguards kUsualGuards = kTokensGuard | kTlsGuards;

absl::StatusOr<SecurityStance> StanceOfFlags(const std::string& flags, Safeguards needed,
                                             DataOrigin origin = DataOrigin::kOwn,
                                             const Exposure& exposure = {}) {
  const std::vector<std::string> words = absl::StrSplit(flags, ' ', absl::SkipEmpty());
  std::vector<const char*> argv = {"serve"};
  for (const std::string& word : words) argv.push_back(word.c_str());
  const ParsedServe parsed = ParseServe(static_cast<int>(argv.size()), argv.data());
  if (!parsed.config.has_value()) return absl::InvalidArgumentError(flags);
  return StanceOf(*parsed.config, needed, origin, exposure);
}

Exposure PublicHttpPort() {
  return {.is_open_only_on_request = true, .public_ports = {{kHttpTls, "10.0.0.1:7480"}}};
}

TEST(SecurityStance, TokensAreInheritedUnlessWaived) {
  EXPECT_EQ(StanceOfFlags("", 0).value().enforced, 0u);
  EXPECT_EQ(StanceOfFlags("", kTokensGuard).value().enforced, kTokensGuard);
  EXPECT_EQ(StanceOfFlags("--tls-mode off", kAllGuards).value().enforced, kTokensGuard);
  const SecurityStance open = StanceOfFlags("--tls-dir d --auth optional", kUsualGuards).value();
  EXPECT_EQ(open.enforced, kTlsGuards);
  EXPECT_EQ(open.waived, kTokensGuard);
}

TEST(SecurityStance, BothRemediesOfEachRejectionWork) {
  for (const std::string flags :
       {"", "--auth optional", "--http-tls-mode off", "--tls-dir d",
        "--http-tls-cert c --http-tls-key k --tls-mode require",
        "--grpc-tls-cert c --grpc-tls-key k --peer-tls-cert c --peer-tls-key k"}) {
    const absl::Status status = StanceOfFlags(flags, kAllGuards).status();
    ASSERT_TRUE(absl::IsFailedPrecondition(status)) << flags;
    const std::vector<std::string> parts = absl::StrSplit(status.message(), " add");
    ASSERT_EQ(parts.size(), 3u) << status;
    EXPECT_TRUE(StanceOfFlags(flags + parts[1].substr(0, parts[1].find('.')), kAllGuards).ok());
    EXPECT_TRUE(StanceOfFlags(flags + parts[2], kAllGuards).ok()) << status;
  }
}

TEST(SecurityStance, OnlyNetworkPortsNeedTls) {
  const std::string flags =
      "--grpc-tls-cert c --grpc-tls-key k --peer-tls-cert c --peer-tls-key k --listen-http none "
      "--listen-beanstalk unix:/run/b";
  EXPECT_EQ(StanceOfFlags(flags, kTlsGuards).value().enforced, kTlsGuards);
  const absl::Status status = StanceOfFlags(flags + " --listen-sqs [::]:1", kTlsGuards).status();
  EXPECT_TRUE(absl::StrContains(status.message(), "TLS for sqs")) << status;
  EXPECT_TRUE(StanceOfFlags("--listen-http none", TlsGuard(kHttpTls)).ok());
}

TEST(SecurityStance, OnlyACopyOnExplicitLoopbackIsADrill) {
  const std::string local = "--listen 127.0.0.1:7499";
  const SecurityStance drill = StanceOfFlags(local, kAllGuards, DataOrigin::kCopy).value();
  EXPECT_TRUE(drill.is_drill);
  EXPECT_EQ(drill.enforced, 0u);
  EXPECT_FALSE(StanceOfFlags(local, kUsualGuards).ok());
  EXPECT_FALSE(StanceOfFlags("", kUsualGuards, DataOrigin::kCopy).ok());
  for (const char* port : {"", "-http", "-beanstalk", "-sqs"}) {
    const std::string flags = local + " --listen" + port + " 0.0.0.0:1";
    EXPECT_TRUE(
        absl::IsFailedPrecondition(StanceOfFlags(flags, kUsualGuards, DataOrigin::kCopy).status()));
  }
  EXPECT_EQ(StanceOfFlags(local + " --tls-dir d", kUsualGuards, DataOrigin::kCopy).value().enforced,
            kUsualGuards);
}

TEST(SecurityStance, CredentialSettingsRequireTokensWithoutChoosingThem) {
  for (const std::string flags : {"--tokens-dir t", "--jwt-issuer i"}) {
    const auto stance = [&](const char* more, Safeguards needed) {
      return StanceOfFlags(flags + more, needed, DataOrigin::kOwn, PublicHttpPort()).value();
    };
    EXPECT_EQ(stance("", 0).enforced, kTokensGuard);
    EXPECT_EQ(stance("", 0).Chosen(), 0u);
    EXPECT_EQ(stance("", kTokensGuard).Chosen(), kTokensGuard);
    EXPECT_EQ(stance(" --auth required", 0).Chosen(), kTokensGuard);
    EXPECT_EQ(stance(" --auth optional", 0).enforced, 0u);
  }
}

TEST(SecurityStance, PublicPortNeedsTokensCertificatesOrARequest) {
  const auto start = [](const std::string& flags, Safeguards needed = 0) {
    return StanceOfFlags(flags, needed, DataOrigin::kOwn, PublicHttpPort()).status();
  };
  const std::string certificates = "--tls-dir d --tls-client-auth required";
  for (const std::string& flags :
       std::vector<std::string>{"", "--tls-dir d", certificates + " --http-tls-mode off",
                                certificates + " --http-tls-mode prefer"}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(start(flags))) << flags;
    EXPECT_TRUE(absl::StrContains(start(flags).message(), "10.0.0.1:7480")) << flags;
  }
  for (const std::string& flags :
       std::vector<std::string>{"--auth optional", "--auth required", certificates}) {
    EXPECT_TRUE(start(flags).ok()) << flags;
  }
  EXPECT_TRUE(start("", kTokensGuard).ok());
  EXPECT_TRUE(StanceOfFlags("", 0, DataOrigin::kOwn, {.is_open_only_on_request = true}).ok());
}

TEST(SecurityStance, OlderLevelStaysOpenAndNamesTheChange) {
  Exposure old = PublicHttpPort();
  old.is_open_only_on_request = false;
  for (const auto& [flags, change] :
       {std::pair("", "does not start, because it listens on 10.0.0.1:7480"),
        std::pair("--tokens-dir t", "requires tokens, because it has --tokens-dir"),
        std::pair("--jwt-issuer i", "requires tokens, because it has --jwt-issuer"),
        std::pair("--tokens-dir t --auth optional", "")}) {
    const SecurityStance stance = StanceOfFlags(flags, 0, DataOrigin::kOwn, old).value();
    EXPECT_EQ(stance.enforced, 0u) << flags;
    EXPECT_EQ(stance.coming_change, change);
  }
}

}  // namespace
}  // namespace holdfast
