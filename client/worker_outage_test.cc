#include "client/worker_outage.h"

#include "client/status.h"
#include "client/worker.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

MonotonicTime OutageSecond(int second) { return MonotonicTime() + absl::Seconds(second); }

TEST(WorkerOutage, ProxyExhaustsOnlyALimitThatTheUserHasSet) {
  EXPECT_EQ(Worker::Options().give_up, kDefaultGiveUp);
  for (const absl::Status& why :
       {FromGrpc({grpc::UNIMPLEMENTED, ""}), absl::UnavailableError("Socket closed")}) {
    WorkerOutage outage;
    int logs = 0;
    for (int second = 0; second < 3600; ++second)
      logs += outage.Record(why, OutageSecond(second)) ? 1 : 0;
    EXPECT_EQ(logs, 120);
    EXPECT_TRUE(outage.Check(std::nullopt, OutageSecond(3600)).ok());
    EXPECT_FALSE(outage.Check(absl::Seconds(60), OutageSecond(3600)).ok());
  }
}

TEST(WorkerOutage, DeadNodeExhaustsTheDefaultLimit) {
  WorkerOutage outage;
  EXPECT_FALSE(outage.Record(absl::UnavailableError("Socket closed"), OutageSecond(0)));
  EXPECT_FALSE(outage.Record(absl::UnavailableError("Connection refused"), OutageSecond(59)));
  EXPECT_TRUE(outage.Check(std::nullopt, OutageSecond(59)).ok());
  EXPECT_EQ(outage.Check(std::nullopt, OutageSecond(61)),
            absl::UnavailableError("the server could not be reached for 1m"));
  outage.End();
  EXPECT_TRUE(outage.Check(std::nullopt, OutageSecond(61)).ok());
}

}  // namespace
}  // namespace holdfast
