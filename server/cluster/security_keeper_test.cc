#include "server/cluster/security_keeper.h"

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "queue/model/feature_level.h"

namespace holdfast {
namespace {

class SecurityKeepers : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
    members_.level = kLevelOfSafeguards;
    for (uint64_t id = 1; id <= 3; ++id) {
      members_.members[NodeId(id)] = {.node = NodeId(id), .disk = DiskId(id), .address = "a:1"};
      std::filesystem::create_directory(Folder(id));
    }
  }
  std::string Folder(uint64_t id) const { return root_ + "/" + std::to_string(id); }
  SecurityRecord Stored(uint64_t id) const { return ReadSecurityRecord(Folder(id)).value(); }
  void Start(uint64_t id, SecurityStance stance = {.enforced = kTokensGuard}) {
    up_[id] = std::make_unique<SecurityKeeper>(
        SecurityKeeper::Options{
            .data_dir = Folder(id), .cluster_id = "c", .self = NodeId(id), .stance = stance},
        Stored(id));
    ASSERT_TRUE(up_[id]->Observe(members_, {}).ok());
  }
  absl::StatusOr<bool> Round(uint64_t id) {
    SecurityKeeper::Reports reports;
    for (const auto& [other, keeper] : up_) {
      if (other != id) reports[NodeId(other)] = keeper->Report();
    }
    return up_[id]->Observe(members_, reports);
  }
  void AllRounds() {
    for (const auto& [id, keeper] : up_) ASSERT_TRUE(Round(id).ok());
  }
  void StartWithOpenThird() {
    Start(1);
    Start(2);
    Start(3, {});
    AllRounds();
  }

  std::string root_ = std::string(std::getenv("TEST_TMPDIR")) + "/security.XXXXXX";
  MembersView members_;
  std::map<uint64_t, std::unique_ptr<SecurityKeeper>> up_;
};

TEST_F(SecurityKeepers, OneOpenMemberPreventsTheRecordUntilItIsRemoved) {
  StartWithOpenThird();
  EXPECT_EQ(up_[3]->enforced_elsewhere(), kTokensGuard);
  EXPECT_TRUE(std::filesystem::is_empty(Folder(3)));
  up_.erase(3);
  AllRounds();
  EXPECT_EQ(Stored(1).needed(), 0u);
  members_.members.erase(NodeId(3));
  AllRounds();
  EXPECT_EQ(Stored(2).required, kTokensGuard);
}

TEST_F(SecurityKeepers, DefaultIsReportedButNeverRemembered) {
  for (uint64_t id = 1; id <= 3; ++id) {
    Start(id, {.enforced = kTokensGuard, .by_default = kTokensGuard});
  }
  AllRounds();
  AllRounds();
  EXPECT_EQ(up_[1]->enforced_elsewhere(), kTokensGuard);
  EXPECT_FALSE(up_[1]->AwaitsAgreement());
  EXPECT_TRUE(std::filesystem::is_empty(Folder(1)));

  Start(3);
  AllRounds();
  AllRounds();
  EXPECT_EQ(Stored(3).required, 0u);
  EXPECT_EQ(Stored(1).needed(), 0u);
}

TEST_F(SecurityKeepers, InheritedTokensReplaceTheAuthSettingOnlyWhileTheyAreStored) {
  Start(1, {.enforced = kTokensGuard, .coming_change = "does not start"});
  EXPECT_FALSE(up_[1]->Report().lacks_auth_setting());
  Start(2, {});
  AllRounds();
  EXPECT_TRUE(up_[1]->Report().lacks_auth_setting());
  EXPECT_FALSE(up_[2]->Report().lacks_auth_setting());
}

TEST_F(SecurityKeepers, CredentialSourcesAreReportedApartFromSafeguards) {
  Start(1);
  members_.members[NodeId(2)].state = MemberState::kVoter;
  const SecurityKeeper other({.data_dir = Folder(2),
                              .cluster_id = "c",
                              .self = NodeId(2),
                              .stance = {},
                              .sources = kJwtSource},
                             Stored(2));
  ASSERT_TRUE(up_[1]->Observe(members_, {{NodeId(2), other.Report()}}).ok());
  EXPECT_EQ(up_[1]->missing_sources(), kJwtSource);
  EXPECT_EQ(other.Report().enforced(), 0u);
}

TEST_F(SecurityKeepers, NothingIsRequiredUntilEveryDiskHasIt) {
  StartWithOpenThird();
  Start(3);
  std::filesystem::create_directory(Folder(1) + "/security.json.new");
  EXPECT_FALSE(Round(1).ok());
  EXPECT_TRUE(Round(2).value());
  EXPECT_FALSE(Round(3).value());
  std::filesystem::remove(Folder(1) + "/security.json.new");
  EXPECT_TRUE(Round(1).value());
  EXPECT_EQ(Stored(1).required, kTokensGuard);
  for (uint64_t id = 2; id <= 3; ++id) EXPECT_EQ(Stored(id).needed(), kTokensGuard);
}

TEST_F(SecurityKeepers, RecordSpreadsAndSurvivesOpenStarts) {
  for (uint64_t id = 1; id <= 3; ++id) Start(id);
  EXPECT_TRUE(Round(1).value());
  for (uint64_t id = 1; id <= 3; ++id) Start(id, {.waived = kTokensGuard});
  AllRounds();
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(Stored(id).required, kTokensGuard);
}

TEST_F(SecurityKeepers, ReleasedLevelStoresNothing) {
  members_.level = FeatureLevel(7);
  for (uint64_t id = 1; id <= 3; ++id) Start(id);
  AllRounds();
  EXPECT_TRUE(std::filesystem::is_empty(Folder(1)));
}

TEST_F(SecurityKeepers, StoredNamesKeepTheirBits) {
  std::ofstream(Folder(1) + "/security.json")
      << R"({"cluster_id":"c","presumed":["client-certificates","beanstalk-tls","peer-tls"],)"
      << R"("required":["tokens","grpc-tls","http-tls","sqs-tls"]})";
  EXPECT_EQ(Stored(1), (SecurityRecord{.cluster_id = "c", .required = 85, .presumed = 42}));
  EXPECT_EQ(TlsGuard(kBeanstalkTls) | TlsGuard(kPeerTls) | kClientCertificatesGuard, 42u);
}

TEST_F(SecurityKeepers, DamagedRecordIsNotTakenForAnEmptyOne) {
  for (const char* text : {"", "{}", R"({"cluster_id":"c","presumed":[],"required":["tokenr"]})"}) {
    std::ofstream(Folder(1) + "/security.json") << text;
    EXPECT_FALSE(ReadSecurityRecord(Folder(1)).ok()) << text;
  }
}

}  // namespace
}  // namespace holdfast
