#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "queue/model/request_content.h"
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

TEST(CommandTail, DryRunSurvivesEncoding) {
  const Command check = {.request = {},
                         .body = DeleteJobCommand{.jobs = {JobId(1)}},
                         .rejects = {.causes = 128, .is_dry_run = true}};
  EXPECT_TRUE(DecodeCommand(EncodeCommand(check)).value().command.rejects == check.rejects);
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

TEST(CommandTail, EachRejectedCauseNeedsItsLevel) {
  for (uint32_t cause = 0; cause < kRejectableCauses; ++cause) {
    const uint32_t causes = 1 | 1U << cause;
    const std::string bytes = EnqueueThatRejects({.causes = causes});
    EXPECT_EQ(DecodeCommand(bytes).value().command.rejects.causes, causes);
    EXPECT_EQ(LevelOf(bytes), causes > kCausesOfLevel8 ? kLevelOfKeptKeys : kLevelOfWarnings);
  }
}

TEST(CommandTail, GuardsNeedLevel10AndAreDroppedBelowIt) {
  for (const uint32_t causes : {0U, 4U}) {
    for (Rejections guards : {Rejections{.is_guarded = true}, Rejections{.is_whole = true},
                              Rejections{.is_guarded = true, .accepted = 1 << 15}}) {
      guards.causes = causes;
      std::string bytes = EnqueueThatRejects(guards);
      FitToLevel(kLevelOfGuards, &bytes);
      EXPECT_EQ(LevelOf(bytes), kLevelOfGuards);
      EXPECT_TRUE(DecodeCommand(bytes).value().command.rejects == guards);
      FitToLevel(FeatureLevel(9), &bytes);
      EXPECT_EQ(bytes, EnqueueThatRejects({.causes = causes}));
    }
  }
}

TEST(CommandTail, GuardsAreMalformedBelowTheirLevelOrWithUnknownBits) {
  const std::string good = EnqueueThatRejects({.is_guarded = true, .accepted = 1});
  // From the end: the level, the mode, and the accepted causes from their highest byte.
  for (const auto& [from_end, byte] : {std::pair(1, 9), {2, 16}, {2, 32 + 20}, {4, 1}, {6, 0}}) {
    std::string bytes = good;
    bytes[bytes.size() - static_cast<size_t>(from_end)] = static_cast<char>(byte);
    EXPECT_FALSE(DecodeCommand(bytes).ok()) << from_end << ", " << byte;
  }
}

TEST(CommandTail, OlderLevelGetsEachCommandWithoutItsSwitch) {
  const std::vector<std::pair<CommandBody, CommandBody>> cases = {
      {DeleteCommand{.leases = {}, .accepts_lapsed = true}, DeleteCommand()},
      {CompleteCommand{.held = {}, .is_exhausted = true}, CompleteCommand()},
      {ReleaseCommand{.backs_off = true}, ReleaseCommand()},
      {BuryCommand{.is_exhausted = true}, BuryCommand()},
      {KickCommand{.skips_doubles = true}, KickCommand()},
      {KickJobsCommand{.skips_doubles = true}, KickJobsCommand()},
      {PurgeQueueCommand{.awaits_leases = true}, PurgeQueueCommand()},
      {PurgeQueueCommand{.rejects_waiting = true}, PurgeQueueCommand()},
      {ConfigureQueueCommand{.extends_ttl = true}, ConfigureQueueCommand()},
      {UpdateGroupCommand{.keeps_order = true}, UpdateGroupCommand()}};
  for (const auto& [switched, plain] : cases) {
    SCOPED_TRACE(switched.index());
    std::string bytes = EncodeCommand({{}, switched});
    FitToLevel(kLevelOfSwitches, &bytes);
    EXPECT_EQ(LevelOf(bytes), kLevelOfSwitches);
    FitToLevel(FeatureLevel(9), &bytes);
    EXPECT_EQ(bytes, EncodeCommand({{}, plain}));
  }
}

TEST(CommandTail, ResumeOfHoldsNeverBecomesAResume) {
  std::string bytes = EncodeCommand({{}, PauseQueueCommand{.ends_only_holds = true}});
  FitToLevel(FeatureLevel(9), &bytes);
  EXPECT_EQ(LevelOf(bytes), kLevelOfSwitches);
  for (const int byte : {0, 2}) {
    bytes[bytes.size() - 2] = static_cast<char>(byte);
    EXPECT_FALSE(DecodeCommand(bytes).ok()) << byte;
  }
}

TEST(CommandTail, LongRequestLifetimeIsShortenedBelowLevel10) {
  RequestIdentity request = {.session = {}, .digest_low = 7, .lifetime = kSeriesLifetimeMax};
  std::string bytes = EncodeCommand({request, DeleteCommand()});
  EXPECT_EQ(LevelOf(bytes), kLevelOfGuards);
  EXPECT_EQ(DecodeCommand(bytes).value().command.request.lifetime, kSeriesLifetimeMax);
  FitToLevel(FeatureLevel(9), &bytes);
  request.lifetime = kRequestLifetimeMax;
  EXPECT_EQ(bytes, EncodeCommand({request, DeleteCommand()}));
}

TEST(CommandTail, CancelModeNowIsTheDefaultBelowLevel10) {
  const PutQueueOptionsCommand plain = {"mail", {}, kFieldOf<&QueueOptions::cancel_mode>};
  PutQueueOptionsCommand now = plain;
  now.options.cancel_mode = CancelMode::kNow;
  std::string bytes = EncodeCommand({{}, now});
  EXPECT_EQ(LevelOf(bytes), kLevelOfKeptOrder);
  FitToLevel(FeatureLevel(9), &bytes);
  EXPECT_EQ(bytes, EncodeCommand({{}, plain}));
}

TEST(CommandTail, GuardedRequestGetsTheContentOfItsJobs) {
  const auto content_with = [](std::string_view trace) {
    EnqueueEncoder encoder({.session = {}, .digest_low = 7}, "mail", 0);
    encoder.Add({}, {.attributes = {{"traceparent", trace}}, .dedup_key = {}, .body = "body"});
    encoder.Reject({.is_guarded = true});
    const std::string bytes = std::move(encoder).Finish();
    return RequestContentOf(DecodeCommand(bytes).value().command, kLevelOfGuards);
  };
  EXPECT_TRUE(IsComparableContent(content_with("first")));
  EXPECT_EQ(content_with("first"), content_with("retry"));
}

}  // namespace
}  // namespace holdfast
