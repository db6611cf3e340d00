#include "queue/model/option_table.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "queue/model/records.h"
#include "queue/model/state_hash.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/option_examples.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

TEST(OptionTable, MergeChangesOnlyTheNamedOption) {
  const QueueOptions all = ExampleOptions(kAllQueueOptionFields);
  EXPECT_TRUE(AreValidOptions(all));
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    const QueueOptions merged = MergeOptions(QueueOptions(), all, option.field());
    EXPECT_EQ(NonDefaultOptions(merged, kAllQueueOptionFields), option.field()) << option.name;
  });
}

TEST(OptionTable, EachOptionChangesTheHash) {
  QueueRecord queue;
  std::set<uint64_t> hashes = {HashOf(queue)};
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    queue.options = ExampleOptions(option.field());
    EXPECT_TRUE(hashes.insert(HashOf(queue)).second) << option.name;
  });
}

TEST(OptionTable, EachOptionChangesTheRevision) {
  QueueRecord queue;
  std::set<QueueRevision> revisions = {RevisionOf(queue)};
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    queue.options = ExampleOptions(option.field());
    EXPECT_TRUE(revisions.insert(RevisionOf(queue)).second) << option.name;
  });
}

TEST(OptionTable, LabelsHaveBounds) {
  const auto accepts = [](size_t count, size_t key_bytes, size_t value_bytes) {
    QueueLabels::Map map;
    for (size_t i = 0; i < count; ++i) {
      map[std::string(key_bytes, static_cast<char>(i))] = std::string(value_bytes, 'v');
    }
    QueueOptions options;
    options.labels = QueueLabels(map);
    return AreValidOptions(options);
  };
  EXPECT_TRUE(accepts(100, 512, 0));
  EXPECT_FALSE(accepts(101, 1, 0));
  EXPECT_FALSE(accepts(1, 0, 1));
  EXPECT_FALSE(accepts(1, 513, 0));
  EXPECT_TRUE(accepts(1, 1, 4096));
  EXPECT_FALSE(accepts(1, 1, 4097));
  EXPECT_TRUE(accepts(64, 512, 1024));
  EXPECT_FALSE(accepts(64, 512, 1025));
}

TEST(OptionTable, LargeLabelsShareAPoolThatSmallOnesDoNotNeed) {
  const MachineDriver::Options options;
  MachineDriver driver(options);
  driver.Apply({{}, RaiseLevelCommand{kLevelOfLabels}}, kTestOrigin);
  const auto put = [&](int queue, const QueueLabels& labels) {
    PutQueueOptionsCommand command;
    command.queue = Intern(std::to_string(queue));
    command.options.labels = labels;
    return driver.Apply({{}, command}, kTestOrigin).code;
  };
  QueueLabels::Map map;
  map["a"] = std::string(3995, 'v');
  const QueueLabels small(map);
  for (char key = 'b'; key <= 'q'; ++key) map[std::string(1, key)] = map["a"];
  const QueueLabels large(map);
  for (int queue = 0; queue < 512; ++queue) ASSERT_EQ(put(queue, large), OutcomeCode::kOk);
  driver.Flush();
  driver.Restart();
  EXPECT_EQ(put(512, large), OutcomeCode::kTooManyQueues);
  EXPECT_EQ(put(512, small), OutcomeCode::kOk);
  EXPECT_EQ(put(0, large), OutcomeCode::kOk);
  driver.Apply({{}, DeleteQueueCommand{"0"}}, kTestOrigin);
  EXPECT_EQ(put(512, large), OutcomeCode::kOk);
}

TEST(OptionTable, ScriptsCanSetEachOption) {
  const QueueOptions all = ExampleOptions(kAllQueueOptionFields);
  std::string error;
  const std::optional<Command> parsed = ParseCommand(
      CommandText({{}, PutQueueOptionsCommand{"mail", all, kAllQueueOptionFields}}), &error);
  ASSERT_TRUE(parsed.has_value()) << error;
  const auto& put = std::get<PutQueueOptionsCommand>(parsed->body);
  EXPECT_EQ(put.fields, kAllQueueOptionFields);
  EXPECT_TRUE(put.options == all);
}

}  // namespace
}  // namespace holdfast
