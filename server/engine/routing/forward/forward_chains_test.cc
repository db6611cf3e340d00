#include "server/engine/routing/forward/forward_chains.h"

#include <cstdint>

#include "absl/status/status.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Turn = ForwardChains::Turn;

TEST(ForwardChains, NewerChainEndsTheOlderOneOfItsSenderOnly) {
  ForwardChains chains;
  EXPECT_EQ(chains.Arrive({1, 5, 0}), Turn::kInTurn);
  EXPECT_EQ(chains.Arrive({2, 5, 0}), Turn::kInTurn);
  EXPECT_EQ(chains.Arrive({1, 6, 1}), Turn::kOutOfTurn);
  EXPECT_EQ(chains.Arrive({1, 5, 1}), Turn::kOutOfTurn);
  EXPECT_EQ(chains.Arrive({2, 5, 1}), Turn::kInTurn);
  chains.Failed({1, 5, 0}, absl::UnavailableError(""));
  EXPECT_EQ(chains.Arrive({1, 6, 0}), Turn::kInTurn);
}

TEST(ForwardChains, FailureThatIsRetriedEndsTheChain) {
  ForwardChains chains;
  chains.Arrive({1, 1, 0});
  chains.Failed({1, 1, 0}, absl::ResourceExhaustedError(""));
  EXPECT_EQ(chains.Arrive({1, 1, 1}), Turn::kInTurnUnlessEnqueue);
  chains.Failed({1, 1, 1}, absl::UnknownError(""));
  EXPECT_EQ(chains.Arrive({1, 1, 2}), Turn::kOutOfTurn);
  EXPECT_EQ(chains.Arrive({1, 2, 0}), Turn::kInTurn);
}

TEST(ForwardChains, ForgottenSenderBeginsANewChain) {
  ForwardChains chains;
  for (uint64_t sender = 0; sender <= ForwardChains::kSendersMax; ++sender) {
    chains.Arrive({sender, 1, 0});
  }
  EXPECT_EQ(chains.Arrive({0, 1, 1}), Turn::kOutOfTurn);
  EXPECT_EQ(chains.Arrive({0, 2, 0}), Turn::kInTurn);
}

}  // namespace
}  // namespace holdfast
