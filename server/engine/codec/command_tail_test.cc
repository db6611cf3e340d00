#include <string>

#include "gtest/gtest.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/outcome_codec.h"

namespace holdfast {
namespace {

std::string EnqueueThatRejects(Rejections rejects) {
  EnqueueEncoder encoder({}, "mail", 0);
  encoder.Add({}, {.attributes = {}, .dedup_key = {}, .body = "body"});
  encoder.Reject(rejects);
  return std::move(encoder).Finish();
}

TEST(CommandTail, OlderLevelRunsTheCommandWithoutItsRejections) {
  std::string bytes = EnqueueThatRejects({.causes = 5});
  EXPECT_EQ(LevelOf(bytes), kLevelOfWarnings);
  EXPECT_EQ(DecodeCommand(bytes).value().command.rejects.causes, 5u);
  FitToLevel(FeatureLevel(7), &bytes);
  EXPECT_EQ(bytes, EnqueueThatRejects({}));
}

TEST(CommandTail, OlderLevelNeverExecutesADryRun) {
  const Command check = {.request = {},
                         .body = DeleteJobCommand{.jobs = {JobId(1)}},
                         .rejects = {.causes = 128, .is_dry_run = true}};
  std::string bytes = EncodeCommand(check);
  EXPECT_TRUE(DecodeCommand(bytes).value().command.rejects == check.rejects);
  FitToLevel(FeatureLevel(7), &bytes);
  EXPECT_EQ(bytes, EncodeCommand({.request = {}, .body = KickJobsCommand()}));
}

TEST(CommandTail, UnknownCausesAndModesAreMalformed) {
  // From the end: the level, the mode, and the highest byte of the causes.
  for (const size_t from_end : {2, 3}) {
    std::string bytes = EnqueueThatRejects({.causes = 1});
    bytes[bytes.size() - from_end] = 2;
    EXPECT_FALSE(DecodeCommand(bytes).ok()) << from_end;
  }
}

TEST(CommandTail, WarningsReturnInTheOutcome) {
  Outcome outcome;
  outcome.warnings = {{WarningCause::kCancelBreaksOrder, "mail"}};
  std::string bytes;
  AppendOutcome(&bytes, outcome);
  EXPECT_TRUE(DecodeOutcome(bytes).value().warnings == outcome.warnings);
}

TEST(CommandTail, EachRejectedCauseFitsItsLevelOrIsDropped) {
  for (uint32_t cause = 0; cause < kWarningCauses; ++cause) {
    const uint32_t causes = 1 | 1U << cause;
    std::string bytes = EnqueueThatRejects({.causes = causes});
    EXPECT_EQ(DecodeCommand(bytes).value().command.rejects.causes, causes);
    FitToLevel(kLevelOfWarnings, &bytes);
    EXPECT_EQ(LevelOf(bytes), kLevelOfWarnings);
    EXPECT_EQ(DecodeCommand(bytes).value().command.rejects.causes, causes & kCausesOfLevel8);
  }
}

}  // namespace
}  // namespace holdfast
