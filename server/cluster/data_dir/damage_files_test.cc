#include "server/cluster/data_dir/damage_files.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "server/cluster/data_dir/data_dir.h"

namespace holdfast {
namespace {

class DamageFiles : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(path_.data()), nullptr);
    disk_ = DataDir::Open(path_, {}).value()->identity().disk;
    std::filesystem::create_directory(path_ + "/state");
    std::ofstream(path_ + "/state/000007.sst") << "rows";
    std::ofstream(path_ + "/notes.txt") << "the operator's";
  }
  bool Has(const std::string& name) const { return std::filesystem::exists(path_ + "/" + name); }

  std::string path_ = std::string(std::getenv("TEST_TMPDIR")) + "/damage.XXXXXX";
  DiskId disk_;
};

TEST_F(DamageFiles, OnlyAReadErrorThatHasPassedIsForgotten) {
  EXPECT_EQ(ReadDamage(path_).value(), "");
  for (const char* const lasting :
       {"a wrong checksum in /state/000007.sst", "read /state/000008.sst: Input/output error"}) {
    ASSERT_TRUE(MarkDamaged(path_, lasting).ok());
    EXPECT_EQ(ReadDamage(path_).value(), lasting);
  }
  ASSERT_TRUE(MarkDamaged(path_, "read /state/000007.sst: Input/output error").ok());
  EXPECT_EQ(ReadDamage(path_).value(), "");
  EXPECT_FALSE(Has("damaged"));
}

TEST_F(DamageFiles, AnInterruptedMoveIsFinished) {
  ASSERT_TRUE(MarkDamaged(path_, "a wrong checksum").ok());
  ASSERT_TRUE(SetDamageAside(path_, {.own = "a:1", .others = {"b:1", "c:1"}}).ok());
  for (const std::string name : {"state", "damaged"}) {
    std::filesystem::rename(DamagedDataOf(path_) + "/" + name, path_ + "/" + name);
  }
  const RebuildAddresses addresses = ResumeRebuild(path_).value().value_or(RebuildAddresses());
  EXPECT_EQ(addresses.own, "a:1");
  EXPECT_EQ(addresses.others, (std::vector<std::string>{"b:1", "c:1"}));
  EXPECT_TRUE(Has("damaged-data/state/000007.sst") && Has("notes.txt"));
  EXPECT_FALSE(Has("state") || Has("damaged"));
  EXPECT_NE(DataDir::Open(path_, {}).value()->identity().disk, disk_);
}

TEST_F(DamageFiles, NewDamageIsNotTakenForAMoveThatWasAgreed) {
  std::ofstream(path_ + "/rebuild") << "a:1\r\nb:1\r\n";
  ASSERT_TRUE(MarkDamaged(path_, "a wrong checksum").ok());
  EXPECT_FALSE(ResumeRebuild(path_).value().has_value());
  EXPECT_TRUE(Has("state") && Has("identity.json"));
}

}  // namespace
}  // namespace holdfast
