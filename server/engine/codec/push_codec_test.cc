#include "server/engine/codec/push_codec.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/push.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

PushSettings AnyPushSettings(RandomValues* random) {
  Prng& prng = random->prng();
  const auto text = [random] { return std::string(random->Bytes(20)); };
  PushSettings settings = {.mode = static_cast<PushMode>(prng.Below(2)),
                           .ack_later = prng.Chance(1, 2),
                           .ack_time = random->Duration(),
                           .timeout = random->Duration(),
                           .concurrency = random->Number32(),
                           .iron_project = text(),
                           .iron_queue = text(),
                           .error_queue = text()};
  settings.subscribers.resize(prng.Below(4));
  for (PushSubscriber& subscriber : settings.subscribers) {
    subscriber = {text(), text(), text()};
    subscriber.headers.resize(prng.Below(3));
    for (PushHeader& header : subscriber.headers) header = {text(), text()};
    if (prng.Chance(1, 4)) subscriber.match.resize(prng.Between(1, kFilterAttributesMax));
    for (AttributeCondition& condition : subscriber.match) {
      condition.attribute = text();
      condition.values.resize(prng.Below(3), text());
      condition.prefixes.resize(prng.Below(3), text());
    }
  }
  settings.secrets.resize(prng.Below(kPushSecretsMax + 1));
  for (PushSecret& secret : settings.secrets)
    secret = {text(), LogTime::FromMicros(random->Number())};
  if (prng.Chance(1, 3)) settings.pace = PushPace::kFixed;
  settings.send_attributes = prng.Chance(1, 3);
  if (prng.Chance(1, 3)) settings.no_retry_statuses = {kNoRetryStatusMin, 410, kNoRetryStatusMax};
  settings.secret_per_subscriber = prng.Chance(1, 3);
  if (!settings.secret_per_subscriber) return settings;
  for (PushSubscriber& subscriber : settings.subscribers) {
    subscriber.secrets.resize(prng.Below(kPushSecretsMax + 1), {text(), random->Time()});
  }
  return settings;
}

PushStatuses AnyPushStatuses(RandomValues* random) {
  PushStatuses statuses = {.kicks = random->Number32()};
  statuses.subscribers.resize(random->prng().Below(4));
  for (SubscriberStatus& status : statuses.subscribers) {
    status = {.name = std::string(random->Bytes(20)),
              .state = static_cast<SubscriberState>(random->prng().Below(5)),
              .tries = random->Number32(),
              .failures = random->Number32(),
              .status_code = random->Number32(),
              .message = std::string(random->Bytes(20)),
              .last_try = random->Time(),
              .due = random->Time(),
              .put_off_since = random->Time(),
              .token = LeaseToken(random->Number())};
  }
  return statuses;
}

template <class Value, class Decode>
void ExpectOnlyWholeBytesDecode(const Value& value, const std::string& bytes, Decode decode) {
  ASSERT_TRUE(decode(bytes).ok());
  EXPECT_TRUE(*decode(bytes) == value);
  for (size_t size = 1; size < bytes.size(); ++size) {
    ASSERT_TRUE(absl::IsDataLoss(decode(bytes.substr(0, size)).status())) << size;
  }
  EXPECT_FALSE(decode(bytes + '\0').ok());
  EXPECT_FALSE(decode('\3' + bytes.substr(1)).ok());
}

TEST(PushCodec, ValuesRoundTripAndAreStrict) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    RandomValues random(seed);
    const PushSettings settings = AnyPushSettings(&random);
    ExpectOnlyWholeBytesDecode(settings, EncodePushSettings(settings), DecodePushSettings);
    const PushStatuses statuses = AnyPushStatuses(&random);
    ExpectOnlyWholeBytesDecode(statuses, EncodePushStatuses(statuses), DecodePushStatuses);
  }
}

TEST(PushCodec, EmptyBytesAreNoStatusesButMalformedSettings) {
  EXPECT_TRUE(DecodePushStatuses("").value() == PushStatuses());
  EXPECT_TRUE(absl::IsDataLoss(DecodePushSettings("").status()));
}

TEST(PushCodec, LongestStatusesFitIntoACommand) {
  const SubscriberStatus status = {.name = std::string(kSubscriberNameBytesMax, 'n'),
                                   .tries = UINT32_MAX,
                                   .failures = UINT32_MAX,
                                   .status_code = UINT32_MAX,
                                   .message = std::string(kStatusMessageBytesMax, 'm'),
                                   .last_try = LogTime::Never(),
                                   .due = LogTime::Never(),
                                   .put_off_since = LogTime::Never(),
                                   .token = LeaseToken(UINT64_MAX)};
  PushStatuses statuses = {.kicks = UINT32_MAX};
  statuses.subscribers.assign(kSubscribersMax, status);
  const std::string bytes = EncodePushStatuses(statuses);
  EXPECT_LE(bytes.size(), kPushStatusesBytesMax);
  EXPECT_TRUE(DecodePushStatuses(bytes).value() == statuses);
}

TEST(PushCodec, ListsBeyondTheirBoundsAreRefused) {
  // An empty status has 10 bytes, an empty subscriber 4, and an empty header or secret 2.
  const auto list = [](size_t count, size_t bytes) {
    return static_cast<char>(count) + std::string(count * bytes, '\0');
  };
  const auto settings = [](const std::string& subscribers, const std::string& secrets) {
    return DecodePushSettings('\1' + std::string(5, '\0') + subscribers + secrets +
                              std::string(3, '\0'));
  };
  const std::string none = list(0, 0);
  for (const size_t beyond : {0, 1}) {
    const bool fits = beyond == 0;
    EXPECT_EQ(DecodePushStatuses("\1\1" + list(100 + beyond, 10)).ok(), fits);
    EXPECT_EQ(settings(list(100 + beyond, 4), none).ok(), fits);
    EXPECT_EQ(settings(list(1, 3) + list(32 + beyond, 2), none).ok(), fits);
    EXPECT_EQ(settings(none, list(4 + beyond, 2)).ok(), fits);
  }
}

TEST(PushCommands, NeedLevel6) {
  const EnqueueCommand enqueue = {.queue = "q", .jobs = {}, .existence = Existence::kRequire};
  const TouchCommand touch = {.leases = {}, .lease = {}, .new_token = true};
  for (const CommandBody& body :
       {CommandBody(enqueue), CommandBody(touch), CommandBody(ConfigureQueueCommand()),
        CommandBody(SettlePushCommand())}) {
    EXPECT_EQ(LevelOf(EncodeCommand({{}, body})), FeatureLevel(6));
  }
}

TEST(PushCodec, OptionsHaveOnlyOneEncoding) {
  const auto decodes = [](std::vector<uint32_t> statuses) {
    return DecodePushSettings(EncodePushSettings({.no_retry_statuses = std::move(statuses)})).ok();
  };
  EXPECT_TRUE(decodes({404, 410}));
  EXPECT_FALSE(decodes({410, 404}) || decodes({410, 410}) || decodes({299}) || decodes({600}));
  const std::string unused = std::string(kPushOptionsPrefix) + EncodePushSettings({});
  EXPECT_FALSE(DecodePushSettings(unused + std::string(2, '\0')).ok());
  // The flag for filters, without any.
  EXPECT_FALSE(DecodePushSettings(unused + '\5' + '\0').ok());
}

TEST(PushCodec, FiltersKeepTheirBytes) {
  PushSettings settings = {.subscribers = {{.name = "a"}, {.name = "b"}}};
  const std::string plain = EncodePushSettings(settings);
  settings.subscribers[1].match = {{.attribute = "t", .values = {"x"}, .prefixes = {"y", "z"}}};
  EXPECT_EQ(EncodePushSettings(settings),
            "\2\7" + plain + std::string("\4\0\0\1\1t\1\1x\2\1y\1z", 14));
}

TEST(PushCommands, OnlySettingsWithOptionsNeedLevel7) {
  const auto level = [](const PushSettings& settings) {
    const std::string push = EncodePushSettings(settings);
    return LevelOf(EncodeCommand({{}, ConfigureQueueCommand{.queue = "q", .push = push}}));
  };
  EXPECT_EQ(level({.iron_project = "p", .iron_queue = "q", .error_queue = "e"}), FeatureLevel(6));
  EXPECT_EQ(level({.send_attributes = true}), FeatureLevel(7));
  EXPECT_EQ(level({.no_retry_statuses = {410}}), FeatureLevel(7));
  EXPECT_EQ(level({.secret_per_subscriber = true}), FeatureLevel(7));
  const PushSubscriber picky = {.match = {{.attribute = "type", .values = {"paid"}}}};
  EXPECT_EQ(level({.subscribers = {picky}}), FeatureLevel(7));
}

TEST(PushCommands, FixedPaceNeedsLevel8) {
  std::string push = EncodePushSettings({.pace = PushPace::kFixed});
  EXPECT_EQ(push, "\2\10" + EncodePushSettings({}) + std::string("\10\0", 2));
  EXPECT_EQ(LevelOf(EncodeCommand({{}, ConfigureQueueCommand{.queue = "q", .push = push}})),
            FeatureLevel(8));
  push[1] = 7;
  EXPECT_FALSE(DecodePushSettings(push).ok());
}

TEST(PushCommands, CreatorsNeedLevel8) {
  PushSettings settings = {
      .subscribers = {{.name = "a", .queue = "a"}, {.name = "b", .queue = "b"}}};
  const std::string plain = EncodePushSettings(settings);
  settings.subscribers[1].creator = "me";
  const std::string push = EncodePushSettings(settings);
  EXPECT_EQ(push, "\2\10" + plain + std::string("\20\0\0\2me", 6));
  ExpectOnlyWholeBytesDecode(settings, push, DecodePushSettings);
  EXPECT_EQ(LevelOf(EncodeCommand({{}, ConfigureQueueCommand{.queue = "q", .push = push}})),
            kLevelOfSubscriberCreators);
}

TEST(PushCommands, ForwardedEnqueueStillRequiresItsQueue) {
  EnqueueEncoder encoder(RequestIdentity(), "q", 0);
  encoder.RequireQueue();
  encoder.AddInPlace({}, "body");
  std::string forwarded;
  AppendWithSession(&forwarded, std::move(encoder).Finish(), {SessionId(3), 9, 4, 0, 0});
  const DecodedCommand decoded = DecodeCommand(forwarded).value();
  EXPECT_EQ(std::get<EnqueueCommand>(decoded.command.body).existence, Existence::kRequire);
}

}  // namespace
}  // namespace holdfast
