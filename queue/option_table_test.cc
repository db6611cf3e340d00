#include "queue/option_table.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "queue/records.h"
#include "queue/state_hash.h"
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
