#include "server/net/connection_limit.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(ConnectionLimit, APlaceIsFreeOnceItIsReturned) {
  ConnectionLimit limit(2, "--max-connections");
  EXPECT_TRUE(limit.Take());
  EXPECT_TRUE(limit.Take());
  EXPECT_FALSE(limit.Take());
  limit.Return();
  EXPECT_TRUE(limit.Take());
  EXPECT_FALSE(limit.Take());
  EXPECT_EQ(limit.Text(), "at most 2 connections (--max-connections)");
}

}  // namespace
}  // namespace holdfast
