// The table of commands: what the server must know about each one besides its effect. Routing, the
// disk-full gate, storage quotas, confinement, feature levels and metrics read it.
//
// No column has a default, and a command without a row does not compile.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_COMMAND_TRAITS_H_
#define HOLDFAST_QUEUE_MODEL_COMMAND_TRAITS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "queue/model/command.h"
#include "queue/model/feature_level.h"

namespace holdfast {

// Where Engine::Execute sends a command.
enum class CommandRoute : uint8_t {
  kByLeases,      // split among the shards of its `leases`; each part repeats the other members
  kByJobIds,      // likewise, by its `jobs`
  kLeasingJob,    // to the shard of its `job`, which grants a lease to its `holder`
  kByQueue,       // to the shard of its `queue`
  kByJobOrQueue,  // to the shard of its `job`, or if that is 0, of its `queue`
  kByHeld,        // to the shard of its one lease, `held`
  kToShard,       // to the shard `to`
  kFirstShard,
  kAllShards,
  kNotRouted,  // refused: it has its own method in Engine, or a shard submits it
};

// A command that adds jobs passes the disk-full gate and the caller's storage quota.
enum class CommandAdds : uint8_t { kNoJobs, kJobs };

// How a command is bound to the identity that causes it.
enum class CommandActor : uint8_t {
  kCaller,    // it gets the caller's scope and request ids, and counts towards the caller's rate
  kDelivery,  // the server undoes a hand-out with it, so no scope or limit may refuse it
};

struct CommandTraits {
  constexpr CommandTraits(CommandRoute its_route, FeatureLevel its_level, CommandAdds its_adds,
                          CommandActor its_actor, const char* its_metric)
      : route(its_route), level(its_level), adds(its_adds), actor(its_actor), metric(its_metric) {}

  CommandRoute route;
  FeatureLevel level;  // of the command itself; some of its fields may need a higher one
  CommandAdds adds;
  CommandActor actor;
  const char* metric;  // the label `method` of holdfast_requests_total
};

namespace command_table {

template <class Body>
struct Row : CommandTraits {
  using CommandTraits::CommandTraits;
};

using enum CommandRoute;
using enum CommandAdds;
using enum CommandActor;

inline constexpr std::tuple kRows = {
    Row<EnqueueCommand>(kNotRouted, kFirstLevel, kJobs, kCaller, "enqueue"),
    Row<ReserveCommand>(kNotRouted, kFirstLevel, kNoJobs, kCaller, "reserve"),
    Row<ReserveJobCommand>(kLeasingJob, kFirstLevel, kNoJobs, kCaller, "reserve"),
    Row<DeleteCommand>(kByLeases, kFirstLevel, kNoJobs, kCaller, "delete"),
    Row<DeleteJobCommand>(kByJobIds, kFirstLevel, kNoJobs, kCaller, "delete"),
    Row<ReleaseCommand>(kByLeases, kFirstLevel, kNoJobs, kCaller, "release"),
    Row<TouchCommand>(kByLeases, kFirstLevel, kNoJobs, kCaller, "touch"),
    Row<BuryCommand>(kByLeases, kFirstLevel, kNoJobs, kCaller, "bury"),
    Row<ReturnUndeliveredCommand>(kByLeases, kFirstLevel, kNoJobs, kDelivery, "other"),
    Row<KickCommand>(kByQueue, kFirstLevel, kNoJobs, kCaller, "kick"),
    Row<KickJobsCommand>(kByJobIds, kFirstLevel, kNoJobs, kCaller, "kick"),
    Row<PauseQueueCommand>(kByQueue, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<PurgeQueueCommand>(kByQueue, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<PutQueueOptionsCommand>(kByQueue, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<DeleteQueueCommand>(kByQueue, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<CloseHolderCommand>(kAllShards, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<NodeLostCommand>(kNotRouted, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<ExpireCommand>(kNotRouted, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<OpenSessionCommand>(kNotRouted, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<CloseSessionCommand>(kNotRouted, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<PutSettingsCommand>(kAllShards, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<PutClusterRecordCommand>(kFirstShard, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<RaiseLevelCommand>(kNotRouted, kFirstLevel, kNoJobs, kCaller, "other"),
    Row<MarkStateCommand>(kNotRouted, kLevelOfStateMarks, kNoJobs, kCaller, "other"),
    Row<PutDefaultRetryCommand>(kAllShards, kLevelOfDefaultRetry, kNoJobs, kCaller, "other"),
    Row<PutCatalogCommand>(kFirstShard, kLevelOfCatalog, kNoJobs, kCaller, "other"),
    Row<PutScheduleCommand>(kByQueue, kLevelOfSchedules, kNoJobs, kCaller, "other"),
    Row<DeleteScheduleCommand>(kByQueue, kLevelOfSchedules, kNoJobs, kCaller, "other"),
    Row<TickCommand>(kByQueue, kLevelOfSchedules, kJobs, kCaller, "other"),
    Row<CompleteCommand>(kByHeld, kLevelOfOutbox, kJobs, kCaller, "complete"),
    Row<MoveCommand>(kByQueue, kLevelOfOutbox, kNoJobs, kCaller, "other"),
    Row<DeliverCommand>(kToShard, kLevelOfOutbox, kJobs, kCaller, "other"),
    Row<AcknowledgeCommand>(kNotRouted, kLevelOfOutbox, kNoJobs, kCaller, "other"),
    Row<PutOutboxCommand>(kAllShards, kLevelOfOutbox, kNoJobs, kCaller, "other"),
    Row<CancelBatchCommand>(kByQueue, kLevelOfOutbox, kNoJobs, kCaller, "other"),
    Row<FinishBatchCommand>(kNotRouted, kLevelOfOutbox, kJobs, kCaller, "other"),
    Row<ConfigureQueueCommand>(kByQueue, kLevelOfConditions, kNoJobs, kCaller, "other"),
    Row<SettlePushCommand>(kByHeld, kLevelOfPush, kJobs, kCaller, "other"),
    Row<DiscardCommand>(kByQueue, kLevelOfDiscards, kNoJobs, kCaller, "other"),
    Row<UpdateGroupCommand>(kByQueue, kLevelOfGroupOverrides, kNoJobs, kCaller, "other"),
    Row<CancelChildrenCommand>(kNotRouted, kLevelOfWorkflows, kJobs, kCaller, "other"),
    Row<SendCommand>(kByJobOrQueue, kLevelOfWaits, kJobs, kCaller, "other"),
    Row<SettlePendingCommand>(kByLeases, kLevelOfPending, kNoJobs, kCaller, "other"),
    Row<AbandonCommand>(kByLeases, kLevelOfSlots, kNoJobs, kCaller, "other"),
    Row<NotifyHolderCommand>(kByLeases, kLevelOfSlots, kNoJobs, kCaller, "other"),
    Row<ReportCommand>(kByQueue, kLevelOfReports, kNoJobs, kCaller, "other"),
    Row<AdoptCommand>(kByLeases, kLevelOfTakeovers, kNoJobs, kCaller, "touch"),
};
static_assert(std::tuple_size_v<decltype(kRows)> == std::variant_size_v<CommandBody>,
              "each command needs a row");

// Whether a row agrees with the members of its command. New jobs must go to exactly one shard, and
// leases to the shards that granted them.
template <class Body>
constexpr bool Fits(const CommandTraits& traits) {
  constexpr bool kHasSpec = requires(Body body) { body.job->payload_digest; };
  constexpr bool kHasSpecs = requires(Body body) { body.jobs.front().payload_digest; };
  constexpr bool kHasLeases = requires(Body body) { body.leases; };
  constexpr bool kHasFollowUps = requires(Body body) { body.follow_ups; };
  if (kHasLeases != (traits.route == kByLeases)) return false;
  if (traits.adds == kNoJobs) return !kHasSpec && !kHasSpecs && !kHasFollowUps;
  return traits.route != kByLeases && traits.route != kByJobIds && traits.route != kAllShards;
}

template <class Body>
constexpr CommandTraits Find() {
  constexpr CommandTraits kTraits = std::get<Row<Body>>(kRows);
  static_assert(Fits<Body>(kTraits),
                "this row would split new jobs, hide them, or misroute leases");
  return kTraits;
}

template <size_t... kIndex>
constexpr std::array<CommandTraits, sizeof...(kIndex)> FindAll(
    std::index_sequence<kIndex...> /*places*/) {
  return {Find<std::variant_alternative_t<kIndex, CommandBody>>()...};
}

inline constexpr auto kByIndex =
    FindAll(std::make_index_sequence<std::variant_size_v<CommandBody>>());

}  // namespace command_table

template <class Body>
inline constexpr CommandTraits kTraitsOf = command_table::Find<Body>();

inline const CommandTraits& TraitsOf(const CommandBody& body) {
  return command_table::kByIndex[body.index()];
}

// The jobs that a command would add, and the bytes of their payloads.
struct AddedJobs {
  uint32_t count = 0;
  uint64_t bytes = 0;
};
AddedJobs JobsAddedBy(const CommandBody& body);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_COMMAND_TRAITS_H_
