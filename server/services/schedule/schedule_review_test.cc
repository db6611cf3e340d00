#include "server/services/schedule/schedule_review.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// At the newest level. It has no queues, and cannot read what `Unreadable` asks for.
template <class Unreadable>
class HalfReadableEngine final : public Engine {
 private:
  void Ask(Query query, QueryDone done) override {
    QueryResult result;
    if (std::holds_alternative<Unreadable>(query)) {
      result.status = absl::UnavailableError("the shard has no leader");
    }
    std::move(done)(std::move(result));
  }
  void Enqueue(std::string_view, EnqueueEncoder, ExecuteDone, ClientKey) override {}
  void Execute(const Command&, ExecuteDone, ClientKey) override {}
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override {
    EngineInfo info;
    info.level = kNewestLevel;
    return info;
  }
};

class CallWithoutHeaders final : public rpc::Call {
  std::string_view Metadata(std::string_view) const override { return {}; }
  void Finish(grpc::Status) override {}
  void Abort(grpc::Status) override {}
  void StartRead() override {}
  void StartWrite(std::string) override {}
  grpc::Status Admit(const rpc::Message&, size_t) override { return {}; }
};

// Reviews a new schedule whose job has a delay. Returns the code of the verdict.
grpc::StatusCode CodeOfScheduleReview(Engine* engine) {
  ScheduleSpec spec;
  spec.every = LogDuration::Seconds(3600);
  spec.job.delay = LogDuration::Seconds(60);
  EditedSchedule draft = {.created = true};
  draft.schedule.key = {"mail", "hourly"};
  draft.schedule.row.spec = EncodeScheduleSpec(spec);
  CallWithoutHeaders call;
  grpc::StatusCode code = grpc::StatusCode::OK;
  std::make_shared<ScheduleReview>(nullptr, engine, &call)
      ->Run(draft, [&code](const std::optional<Failure>& failure) {
        if (failure.has_value()) code = failure->ToGrpc().error_code();
      });
  return code;
}

TEST(ScheduleReview, GuardOfTheTtlFailsClosed) {
  HalfReadableEngine<QueueQuery> engine;
  EXPECT_EQ(CodeOfScheduleReview(&engine), grpc::StatusCode::UNAVAILABLE);
}

TEST(ScheduleReview, GuardAgainstTwinsFailsClosed) {
  HalfReadableEngine<ScheduleListQuery> engine;
  EXPECT_EQ(CodeOfScheduleReview(&engine), grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace holdfast
