#include "cli/flags/pastable.h"

#include <array>
#include <random>
#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(Pastable, EachClientCommandGetsTheFlags) {
  for (const std::string marked : {
           "holdfast cluster upgrade@ turns it on\n",
           "run holdfast cluster set --replicas all --wait@ first, or holdfast cluster add@",
           "(holdfast cluster drain 4 --undo@). Then holdfast cluster move 1 HOST:PORT@\n2 more",
           "see holdfast cluster status@. A node is down",
           "holdfast cluster recover --unsafe --fence --data-dir /data",
           "To go on: holdfast@ work q -- COMMAND\n(see holdfast@ why 7)",
           "the node's disk is full (see holdfast@ problems)",
           R"(holdfast@ batch close q 'it'\''s holdfast cluster x', or holdfast@ resume q)",
           "another holdfast is running: holdfast serve --help",
       }) {
    std::string text = marked;
    std::erase(text, '@');
    EXPECT_EQ(WithConnectionFlags(text, "@"), marked);
  }
}

TEST(Pastable, RandomTextLosesNothing) {
  constexpr std::array kPieces = {
      "holdfast cluster ", "holdfast ", "why", "'", " ", ".", "\n", "--", "1", "x", "\xff"};
  std::mt19937 random(::testing::UnitTest::GetInstance()->random_seed());
  for (int round = 0; round < 20'000; ++round) {
    std::string text;
    while (random() % 8 != 0) text += kPieces[random() % kPieces.size()];
    std::string completed = WithConnectionFlags(text, "@");
    std::erase(completed, '@');
    ASSERT_EQ(completed, text);
  }
}

}  // namespace
}  // namespace holdfast
