// Whatever another node asks of a shard that leads here: it is answered, and the shard goes on,
// also after a restart that finds it all in its log.

#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/routing/forward/forward_server.h"
#include "server/engine/routing/testing/test_node.h"
#include "server/engine/shard/pacing/bulk_pace.h"
#include "server/engine/testing/neighbourhood.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

std::string AnyRequest(RandomValues* values, Neighbourhood* near, uint64_t chain) {
  Prng& prng = values->prng();
  const size_t kind = prng.Chance(1, 3) ? prng.Below(2)  // what the others need
                                        : prng.Below(std::variant_size_v<CommandBody>);
  RandomValues::EncodableCommand any = values->AnyCommand(kind);
  near->Set(&any.command);
  std::string command = EncodeCommand(any.command, any.payloads);
  if (prng.Chance(1, 20)) command[prng.Below(command.size())] = static_cast<char>(prng.Next());
  return EncodeForwardRequest(prng.Chance(1, 4), command, RequestIdentity(), {.chain = chain});
}

TEST(AnyRequest, IsAnsweredAndTheShardGoesOn) {
  uint64_t granted = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    RandomValues values(seed);
    Prng& prng = values.prng();
    Neighbourhood near(&prng);
    Machine::Options machine;
    machine.window_jobs_max = 20;
    machine.window_jobs_low = 5;
    machine.hot_jobs_max = 50;
    TestNode node({.machine = machine});
    std::optional<ForwardServer> server;
    const auto start = [&] {
      node.Start();
      if (seed % 4 != 0) node.OnLoop([&] { node.shard().RaiseTo(kNewestLevel); });
      server.emplace(ForwardServer::Options{.reply_bytes_max = 10'000}, &node.loop(),
                     &node.shard());
    };
    start();
    for (uint64_t round = 1; round <= 300; ++round) {
      auto reply = std::make_shared<std::shared_ptr<const std::string>>();
      auto request = std::make_shared<const std::string>(AnyRequest(&values, &near, round));
      node.OnLoop([&] {
        server->Handle(std::move(request),
                       [reply](std::shared_ptr<const std::string> bytes) { *reply = bytes; });
      });
      node.events().RunUntilIdle();
      // Large ones fill the memory for changes, and wait until it is free.
      if (*reply == nullptr) node.Flush();
      // Bulk work rests after a mass event.
      if (*reply == nullptr) node.events().RunFor(BulkPace::kRestMicrosMax);
      ASSERT_NE(*reply, nullptr);
      const absl::StatusOr<ExecuteResult> result = DecodeForwardReply(*reply);
      ASSERT_TRUE(result.ok()) << result.status();
      granted += result->outcome.grants.size();
      if (prng.Chance(1, 10)) node.events().RunFor(static_cast<int64_t>(prng.Below(3'000'000)));
      if (prng.Chance(1, 20)) node.Flush();
      if (prng.Chance(1, 100)) {
        node.Crash();
        start();
      }
      ASSERT_TRUE(node.fatal().empty()) << node.fatal().front();
    }
  }
  EXPECT_GT(granted, 500u) << "the requests must find what others have left";
}

}  // namespace
}  // namespace holdfast
