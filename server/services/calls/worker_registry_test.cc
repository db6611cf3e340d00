#include "server/services/calls/worker_registry.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

using NamedStates = std::vector<std::pair<std::string, WorkerState>>;

NamedStates StatesIn(const WorkerRegistry& registry, size_t limit = SIZE_MAX) {
  NamedStates states;
  for (const WorkerRow& row : registry.List([](const WorkerRow&) { return true; }, limit)) {
    states.emplace_back(row.name, row.state);
  }
  return states;
}

TEST(WorkerRegistryTest, WorkersAreListedByStateAndName) {
  WorkerRegistry registry;
  registry.Arrive({.name = "a"});
  registry.Arrive({.name = "b"})->Lost();
  const auto last = registry.Arrive({.name = "d"});
  const auto first = registry.Arrive({.name = "c"});
  EXPECT_EQ(StatesIn(registry), (NamedStates{{"c", WorkerState::kActive},
                                             {"d", WorkerState::kActive},
                                             {"b", WorkerState::kLost},
                                             {"a", WorkerState::kStopped}}));
  EXPECT_EQ(StatesIn(registry, 1), (NamedStates{{"c", WorkerState::kActive}}));
}

TEST(WorkerRegistryTest, UnaryReservesOfOneProcessAreOneWorker) {
  const std::vector<std::string> queues = {"mail"};
  WorkerRegistry registry;
  for (const int64_t start : {1, 1, 1, 2}) {
    registry.Arrive({.protocol = WorkerProtocol::kReserve,
                     .queues = queues,
                     .name = "mailer",
                     .start_unix_seconds = start});
  }
  EXPECT_EQ(StatesIn(registry).size(), 2u);
}

TEST(WorkerRegistryTest, WorkerIsStuckUntilItRecoversOrLeaves) {
  WorkerRegistry registry;
  auto worker = registry.Arrive({.name = "a"});
  worker->Reports({.abandoned_handlers = 1});
  EXPECT_TRUE(registry.Stuck(10).empty());
  worker->Reports({.abandoned_handlers = 2, .stuck = true});
  const auto since = registry.Stuck(10).at(0).stuck_since;
  worker->Reports({.abandoned_handlers = 3, .stuck = true});
  EXPECT_TRUE(registry.Stuck(10).at(0).stuck_since == since);
  EXPECT_EQ(registry.Stuck(10).at(0).abandoned_handlers, 3u);
  worker->Reports({});
  EXPECT_TRUE(registry.Stuck(10).empty());

  worker->Reports({.stuck = true});
  worker.reset();
  EXPECT_TRUE(registry.Stuck(10).empty());
  EXPECT_FALSE(registry.List([](const WorkerRow&) { return true; }, 1).at(0).stuck_since);
}

TEST(WorkerRegistryTest, AbandonedAndKeptLeasesStillNameTheirWorker) {
  WorkerRegistry registry;
  const Holder holder = {NodeId(1), Holder::OutlivingIncarnation(1), 7};
  auto worker = registry.Arrive({.holder = holder, .name = "a"});
  worker->Reports({.is_silent = true, .has_no_call = true});
  for (const Holder& each : {holder, holder.Abandoned(), holder.Kept()}) {
    const auto row = registry.HoldersOf({{{JobId(1), LeaseToken(1), each}}}).at(0);
    ASSERT_TRUE(row.has_value());
    EXPECT_TRUE(row->state == WorkerState::kActive && row->silent_since && row->has_no_call);
  }
  worker.reset();
  const auto row = registry.HoldersOf({{{JobId(1), LeaseToken(1), holder}}}).at(0);
  ASSERT_TRUE(row.has_value());
  EXPECT_TRUE(row->state == WorkerState::kStopped && !row->silent_since && !row->has_no_call);
}

TEST(WorkerRegistryTest, DeparturesAreBoundedAndNeverEvictAnActiveWorker) {
  WorkerRegistry registry;
  const auto stays = registry.Arrive({.name = "stays"});
  for (int i = 0; i < 5000; ++i) registry.Arrive({.name = std::to_string(i)});
  const NamedStates states = StatesIn(registry);
  ASSERT_EQ(states.size(), 1u + 4096);
  EXPECT_EQ(states[0].first, "stays");
}

}  // namespace
}  // namespace holdfast
