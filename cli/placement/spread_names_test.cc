#include "cli/placement/spread_names.h"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"

namespace holdfast {
namespace {

class SpreadNamesTest : public testing::Test {
 protected:
  static std::string Refusal(const std::string& queue, QueueSpread spread) {
    const absl::Status status = SpreadNames(queue, spread).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    return std::string(status.message());
  }
};

TEST_F(SpreadNamesTest, PartsAreValidNamesInConsecutiveShards) {
  for (uint32_t shards = 1; shards <= 4096; ++shards) {
    // A part costs about one hash for each shard, so most large counts get only two parts.
    const uint32_t parts = shards <= 128 || shards % 512 == 0 ? std::min(shards, 64u) : 2;
    const std::string queue = absl::StrCat("q", shards, shards % 3 == 0 ? ".fifo" : "");
    const std::vector<std::string> names = SpreadNames(queue, {parts, shards}).value();
    ASSERT_EQ(names.size(), parts);
    ASSERT_EQ(names[0], queue);
    for (uint32_t part = 0; part < parts; ++part) {
      const std::string& name = names[part];
      ASSERT_TRUE(IsValidQueueName(name)) << name;
      ASSERT_EQ(name.ends_with(".fifo"), queue.ends_with(".fifo")) << name;
      ASSERT_EQ(ShardOfQueue(name, shards).value(),
                (ShardOfQueue(queue, shards).value() + part) % shards)
          << name;
    }
  }
}

TEST_F(SpreadNamesTest, NamesNeverChangeAndMorePartsKeepTheEarlierOnes) {
  std::ifstream golden("cli/placement/testdata/spread_names.golden");
  int lines = 0;
  for (std::string line; std::getline(golden, line);) {
    if (line.starts_with('#')) continue;
    ++lines;
    std::istringstream words(line);
    uint32_t shards = 0;
    words >> shards;
    std::vector<std::string> names;
    for (std::string name; words >> name;) {
      names.push_back(name);
      ASSERT_EQ(SpreadNames(names[0], {static_cast<uint32_t>(names.size()), shards}).value(),
                names);
    }
  }
  EXPECT_GE(lines, 10);
}

TEST_F(SpreadNamesTest, ImpossibleRequestsAreRefused) {
  using testing::HasSubstr;
  EXPECT_THAT(Refusal("mail", {0, 16}), HasSubstr("1 to 64 parts, not 0"));
  EXPECT_THAT(Refusal("mail", {65, 128}), HasSubstr("1 to 64 parts, not 65"));
  EXPECT_THAT(Refusal("mail", {17, 16}), HasSubstr("has only 16"));
  EXPECT_THAT(Refusal("mail", {1, 0}), HasSubstr("has only 0"));
  for (const char* const queue : {"", "-mail", "a b", "\x1b[2J"}) {
    EXPECT_THAT(Refusal(queue, {2, 16}), HasSubstr("is not a queue's name"));
    EXPECT_THAT(Refusal(queue, {2, 16}), testing::Not(HasSubstr("\x1b")));
  }
  EXPECT_EQ(SpreadNames(std::string(200, 'q'), {1, 2}).value().size(), 1u);
  EXPECT_EQ(SpreadNames(std::string(196, 'q'), {2, 2}).value()[1].size(), 200u);
  EXPECT_THAT(Refusal(std::string(197, 'q'), {2, 2}), HasSubstr("part 1 would have 201 bytes"));
}

}  // namespace
}  // namespace holdfast
