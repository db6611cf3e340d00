#include "server/config/recover_config.h"

#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

ParsedRecover Parse(const std::vector<const char*>& flags) {
  std::vector<const char*> words = {"recover"};
  words.insert(words.end(), flags.begin(), flags.end());
  return ParseRecover(static_cast<int>(words.size()), words.data());
}

TEST(RecoverFlags, NothingIsDoneUnlessOneSaysWhat) {
  EXPECT_EQ(Parse({}).exit_code, 2);
  EXPECT_EQ(Parse({"--data-dir", "d"}).exit_code, 2);
  EXPECT_FALSE(Parse({"--data-dir", "d"}).config.has_value());
  EXPECT_EQ(Parse({"--unsafe", "--dry-run"}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "surplus"}).exit_code, 2);
}

TEST(RecoverFlags, SayWhatIsDoneWhere) {
  const ParsedRecover shown = Parse({"--data-dir", "d", "--dry-run", "--format", "json"});
  ASSERT_TRUE(shown.config.has_value());
  EXPECT_EQ(shown.config->action, RecoverConfig::Action::kShow);
  EXPECT_EQ(shown.config->format, RecoverConfig::Format::kJson);
  EXPECT_EQ(shown.config->data_dir, "d");
  const ParsedRecover done = Parse({"--unsafe"});
  ASSERT_TRUE(done.config.has_value());
  EXPECT_EQ(done.config->action, RecoverConfig::Action::kRecover);
  EXPECT_EQ(done.config->format, RecoverConfig::Format::kText);
}

TEST(RecoverFlags, OneShardHasOneSource) {
  EXPECT_FALSE(Parse({"--unsafe"}).config.value().shard.has_value());
  const RecoverConfig config = Parse({"--unsafe", "--shard", "0", "--backup", "b"}).config.value();
  EXPECT_EQ(config.shard, 0u);
  EXPECT_EQ(config.backup, "b");
  // Without --shard, these would recover the whole cluster.
  EXPECT_EQ(Parse({"--unsafe", "--empty"}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "--backup", "b"}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "--shard", ""}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "--shard", "1", "--backup", ""}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "--shard", "1", "--backup", "b", "--empty"}).exit_code, 2);
}

TEST(RecoverFlags, GraceIsForAShardAndGenerationForBothKinds) {
  EXPECT_EQ(Parse({"--unsafe", "--generation", "2"}).config.value().generation, 2u);
  EXPECT_EQ(Parse({"--unsafe", "--shard", "1", "--grace", "2m"}).config.value().grace,
            absl::Minutes(2));
  EXPECT_EQ(Parse({"--unsafe", "--shard", "1", "--grace", "soon"}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "--shard", "1", "--grace", ""}).exit_code, 2);
  EXPECT_EQ(Parse({"--unsafe", "--grace", "2m"}).exit_code, 2);
}

TEST(RecoverFlags, FlagsOverrideTheEnvironmentWhichOverridesTheNodesFile) {
  const std::string file = ::testing::TempDir() + "/recover.conf";
  std::ofstream(file) << "data-dir = d\nnode-id = 10\ntls-dir = file\nauth = required\n";
  RecoverConfig config = Parse({"--unsafe", "--config", file.c_str()}).config.value();
  EXPECT_EQ(config.data_dir, "d");
  EXPECT_EQ(config.node_id, 10u);
  EXPECT_EQ(config.tls.directory, "file");
  setenv("HOLDFAST_TLS_DIR", "variable", 1);
  setenv("HOLDFAST_ZONE", "west", 1);
  config = Parse({"--unsafe", "--config", file.c_str(), "--data-dir", "copy"}).config.value();
  unsetenv("HOLDFAST_TLS_DIR");
  unsetenv("HOLDFAST_ZONE");
  EXPECT_EQ(config.data_dir, "copy");
  EXPECT_EQ(config.tls.directory, "variable");
  EXPECT_EQ(config.shared_flags,
            (std::vector<std::string>{"--config", file, "--tls-dir", "variable"}));
  EXPECT_EQ(config.serve_flags, (std::vector<std::string>{"--zone", "west"}));
}

TEST(RecoverFlags, MissingFileIsAnErrorButAWrongVariableOfServeIsNot) {
  EXPECT_EQ(Parse({"--unsafe", "--config", "missing.conf"}).exit_code, 2);
  setenv("HOLDFAST_SHARDS", "many", 1);
  EXPECT_EQ(Parse({"--unsafe", "--tls-dir", "t"}).config.value().tls.directory, "t");
  unsetenv("HOLDFAST_SHARDS");
}

TEST(RecoverFlags, HelpIsNoError) {
  EXPECT_EQ(Parse({"--help"}).exit_code, 0);
  EXPECT_FALSE(Parse({"--help"}).config.has_value());
}

}  // namespace
}  // namespace holdfast
