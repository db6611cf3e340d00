#include "server/services/manage/inspection/job_scan.h"

#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

// A queue with three empty pages.
class JobScanPages : public testing::Test, public Engine {
 protected:
  // For each page: whether it was read behind a barrier (b) or stale (s). `placed` says for each
  // page whether the cluster is placed (p) before it.
  std::string Scan(std::string_view placed) {
    reads_.clear();
    BlockingEngine blocking(
        this, [&] { return reads_.size() < placed.size() && placed[reads_.size()] == 'p'; });
    ScanJobs(&blocking, {}, {}, 1000, [](JobView&) { return true; });
    return reads_;
  }

  void Ask(Query query, QueryDone done) override {
    reads_ += std::get<JobListQuery>(query).stale ? 's' : 'b';
    QueryResult result;
    result.more = reads_.size() < 3;
    std::move(done)(std::move(result));
  }
  void Execute(const Command&, ExecuteDone, ClientKey) override {}
  void Enqueue(std::string_view, EnqueueEncoder, ExecuteDone, ClientKey) override {}
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override { return {}; }

  std::string reads_;
};

TEST_F(JobScanPages, OnlyTheFirstTakesABarrierUnlessTheClusterIsPlaced) {
  EXPECT_EQ(Scan("---"), "bss");
  EXPECT_EQ(Scan("ppp"), "bbb");
  EXPECT_EQ(Scan("--p"), "bsb");
  EXPECT_EQ(Scan("p--"), "bbb");
}

}  // namespace
}  // namespace holdfast
