// The table of queue options. The masks, the codec, the API, the command line and backups are
// derived from it at compile time. tools/options/generate.py derives the console's form, the
// libraries and the docs. docs/internals/adding.md is the walk-through.
//
// The type of an option's member is its kind. Code that handles options has one overload for each
// kind, so a new kind does not compile until all of that code handles it.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_OPTION_TABLE_H_
#define HOLDFAST_QUEUE_MODEL_OPTION_TABLE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "base/types.h"
#include "queue/model/feature_level.h"
#include "queue/model/labels.h"
#include "queue/model/queue_options.h"

namespace holdfast {

// The values that the API accepts for a kind.
template <class Value>
struct OptionRange;

// The API also accepts 0, which stands for the default.
template <>
struct OptionRange<LogDuration> {
  LogDuration min;
  LogDuration max;
  // The machine refuses more. Unlike `max`, it decides logged results and can never change.
  LogDuration logged_max = LogDuration::Max();
};

enum class OptionUnit : uint8_t { kItems, kBytes };

// The API reads 0 as the default.
template <>
struct OptionRange<uint64_t> {
  uint64_t max = INT64_MAX;
  OptionUnit unit = OptionUnit::kItems;
};

// The values count from 0. Those of the API's enum count from 1, in the same order.
template <class Value>
requires std::is_enum_v<Value>
struct OptionRange<Value> {
  std::array<std::string_view, 8> words;

  constexpr size_t size() const {
    size_t count = 0;
    while (count < words.size() && !words[count].empty()) ++count;
    return count;
  }
};

enum class OptionSyntax : uint8_t { kAnyText, kQueueName };

// The default is the empty string.
template <>
struct OptionRange<std::string> {
  size_t bytes_max;
  OptionSyntax syntax = OptionSyntax::kAnyText;
};

// A switch, which is off by default.
template <>
struct OptionRange<bool> {};

// A struct is set as a whole. queue_options.h has the ranges of its parts.
template <>
struct OptionRange<RetryPolicy> {};
template <>
struct OptionRange<RateLimit> {};

// A map of text, which is also set as a whole. labels.h has its bounds.
template <>
struct OptionRange<QueueLabels> {};

// A row of the table. The default is the member's initializer.
template <auto kMember>
struct QueueOption {
  using Value = std::remove_cvref_t<decltype(std::declval<QueueOptions>().*kMember)>;

  std::string_view name;  // the field of holdfast.v1.Queue, and its mask path
  uint32_t bit;           // in PutQueueOptionsCommand::fields; logged, so it never changes
  FeatureLevel level;     // the first one that can store the option
  OptionRange<Value> range = {};
  // Texts for people. A struct has several flags and form fields, which its kind defines.
  std::string_view flag = {};        // of `holdfast queue set`
  std::string_view help = {};        // of the flag
  std::string_view label = {};       // in the console
  std::string_view unset = {};       // in the docs: the meaning of a default of 0 or ""
  std::string_view applies_to = {};  // in the docs

  constexpr uint32_t field() const { return uint32_t{1} << bit; }
  static const Value& Of(const QueueOptions& options) { return options.*kMember; }
  static Value* In(QueueOptions* options) { return &(options->*kMember); }
  // Flattened, so that the other members are never built.
  [[gnu::flatten]] static Value Default() { return QueueOptions().*kMember; }
};

// In the order of the bits. The generator reads this text, so use only literals, LogDuration's
// factories, and constants from the headers in queue/.
inline constexpr std::tuple kOptionTable = {
    QueueOption<&QueueOptions::default_lease>{
        .name = "default_lease",
        .bit = 0,
        .level = kFirstLevel,
        .range = {.min = kLeaseShortest, .max = kLeaseLongest},
        .flag = "--default-lease",
        .help = "Lease of jobs that are enqueued without one",
        .label = "Lease",
        .applies_to = "new jobs",
    },
    QueueOption<&QueueOptions::retry>{
        .name = "retry_policy",
        .bit = 1,
        .level = kFirstLevel,
    },
    QueueOption<&QueueOptions::ttl>{
        .name = "ttl",
        .bit = 2,
        .level = kFirstLevel,
        .range = {.min = kTtlShortest, .max = kTtlLongest},
        .flag = "--ttl",
        .help = "Time to live of jobs that are enqueued without one; 0: no limit",
        .label = "Time to live",
        .unset = "jobs live until they are deleted",
        .applies_to = "new jobs; a longer one also to waiting jobs",
    },
    QueueOption<&QueueOptions::on_expiry>{
        .name = "expiry_action",
        .bit = 3,
        .level = kFirstLevel,
        .range = {.words = {"bury", "delete"}},
        .flag = "--on-expiry",
        .help = "What happens to jobs whose time to live ends",
        .label = "On expiry",
        .applies_to = "every job whose ttl ends",
    },
    QueueOption<&QueueOptions::max_jobs>{
        .name = "max_jobs",
        .bit = 4,
        .level = kFirstLevel,
        .flag = "--max-jobs",
        .help = "Maximum number of jobs; 0: no limit",
        .label = "Max jobs",
        .unset = "no limit",
        .applies_to = "new jobs",
    },
    QueueOption<&QueueOptions::max_bytes>{
        .name = "max_bytes",
        .bit = 5,
        .level = kFirstLevel,
        .range = {.unit = OptionUnit::kBytes},
        .flag = "--max-bytes",
        .help = "Maximum size of all jobs, e.g. 2GiB; 0: no limit",
        .label = "Max bytes",
        .unset = "no limit",
        .applies_to = "new jobs",
    },
    QueueOption<&QueueOptions::max_reserved>{
        .name = "max_reserved",
        .bit = 6,
        .level = kFirstLevel,
        .flag = "--max-reserved",
        .help = "Maximum number of jobs that are reserved at once; 0: no limit",
        .label = "Max reserved jobs",
        .unset = "no limit",
        .applies_to = "the next hand-out",
    },
    QueueOption<&QueueOptions::dedup_window>{
        .name = "dedup_window",
        .bit = 7,
        .level = kFirstLevel,
        .range = {.min = LogDuration::Micros(1),
                  .max = kDedupWindowMax,
                  .logged_max = kDedupWindowMax},
        .flag = "--dedup-window",
        .help = "How long the queue remembers dedup keys",
        .label = "Dedup window",
        .applies_to = "new jobs",
    },
    QueueOption<&QueueOptions::max_rate>{
        .name = "max_rate",
        .bit = 8,
        .level = kLevelOfRates,
    },
    QueueOption<&QueueOptions::alert_age>{
        .name = "alert_age",
        .bit = 9,
        .level = kLevelOfRates,
        .range = {.min = kTtlShortest, .max = kTtlLongest},
        .flag = "--alert-age",
        .help = "Warn when a job has been ready for longer; 0: use the nodes' setting",
        .label = "Alert age",
        .unset = "the node's setting",
        .applies_to = "[warnings](monitoring.md) about old ready jobs",
    },
    QueueOption<&QueueOptions::group_max_reserved>{
        .name = "group_max_reserved",
        .bit = 10,
        .level = kLevelOfGroups,
        .flag = "--group-max-reserved",
        .help = "Maximum number of jobs of one group that are reserved at once; 0: no limit",
        .label = "Max reserved jobs per group",
        .unset = "no limit",
        .applies_to = "the next hand-out of each [group](groups.md)",
    },
    QueueOption<&QueueOptions::group_failure>{
        .name = "group_failure",
        .bit = 11,
        .level = kLevelOfGroups,
        .range = {.words = {"next", "wait", "stop"}},
        .flag = "--group-failure",
        .help =
            "After a failure, the group goes on, waits for the retry, or also stops at a burial",
        .label = "When a job of a group fails",
        .applies_to = "the next hand-out of each [group](groups.md)",
    },
    QueueOption<&QueueOptions::group_max_rate>{
        .name = "group_max_rate",
        .bit = 12,
        .level = kLevelOfGroups,
    },
    QueueOption<&QueueOptions::group_runs>{
        .name = "group_runs",
        .bit = 13,
        .level = kLevelOfGroups,
        .flag = "--group-runs",
        .help = "Hand out consecutive jobs of one group together, one run at a time",
        .label = "Runs of one group",
        .applies_to = "the next hand-out of each [group](groups.md)",
    },
    QueueOption<&QueueOptions::dead_letter_queue>{
        .name = "dead_letter_queue",
        .bit = 14,
        .level = kLevelOfOutbox,
        .range = {.bytes_max = 200, .syntax = OptionSyntax::kQueueName},
        .flag = "--dead-letter-queue",
        .help = "Send jobs that run out of attempts or expire to this queue; empty: bury them",
        .label = "Dead letter queue",
        .unset = "none",
        .applies_to = "jobs that fail or expire from now on; see [retries](retries.md)",
    },
    QueueOption<&QueueOptions::keep_finished>{
        .name = "keep_finished",
        .bit = 15,
        .level = kLevelOfHistory,
        .range = {.min = LogDuration::Seconds(1),
                  .max = kKeepFinishedMax,
                  .logged_max = kKeepFinishedMax},
        .flag = "--keep-finished",
        .help = "How long to keep a record of each finished job, e.g. 7d; 0: keep none",
        .label = "Keep finished jobs for",
        .unset = "no records",
        .applies_to = "jobs that finish from now on; see [history](history.md)",
    },
    QueueOption<&QueueOptions::keep_finished_max_jobs>{
        .name = "keep_finished_max_jobs",
        .bit = 16,
        .level = kLevelOfHistory,
        .flag = "--keep-finished-max-jobs",
        .help = "Maximum number of records of finished jobs; 0: the default",
        .label = "Max finished jobs",
        .applies_to = "all records; the oldest go first",
    },
    QueueOption<&QueueOptions::keep_finished_max_bytes>{
        .name = "keep_finished_max_bytes",
        .bit = 17,
        .level = kLevelOfHistory,
        .range = {.unit = OptionUnit::kBytes},
        .flag = "--keep-finished-max-bytes",
        .help = "Maximum size of all records of finished jobs, e.g. 2GiB; 0: the default",
        .label = "Max bytes of finished jobs",
        .applies_to = "all records; the oldest go first",
    },
    QueueOption<&QueueOptions::labels>{
        .name = "labels",
        .bit = 18,
        .level = kLevelOfLabels,
        .flag = "--label",
        .help = "A label of the queue, as KEY=VALUE",
        .label = "Labels",
        .unset = "none",
        .applies_to = "people and programs that inspect the queue",
    },
    QueueOption<&QueueOptions::dead_letter_must_exist>{
        .name = "dead_letter_must_exist",
        .bit = 19,
        .level = kLevelOfLetterRules,
        .flag = "--dead-letter-must-exist",
        .help = "Do not create a missing dead letter queue; its letters come back to this queue",
        .label = "Dead letter queue must exist",
        .applies_to = "jobs that fail or expire from now on",
    },
    QueueOption<&QueueOptions::dead_letter_chain>{
        .name = "dead_letter_chain",
        .bit = 20,
        .level = kLevelOfLetterRules,
        .flag = "--dead-letter-chain",
        .help = "Pass on dead letters that run out of attempts here, instead of burying them",
        .label = "Pass on dead letters",
        .applies_to = "dead letters that fail in this queue from now on",
    },
    QueueOption<&QueueOptions::cancel_mode>{
        .name = "cancel_mode",
        .bit = 21,
        .level = kLevelOfCancelModes,
        .range = {.words = {"now", "wait", "auto"}},
        .flag = "--cancel",
        .help = "A cancel ends a running job at once, or waits until its handler has stopped. "
                "With auto, it waits if the queue is ordered or limits its reserved jobs",
        .label = "When a cancel ends a running job",
        .applies_to = "cancels from now on",
    },
    QueueOption<&QueueOptions::back_after_attempts>{
        .name = "back_after_attempts",
        .bit = 22,
        .level = kLevelOfYielding,
        .flag = "--back-after-attempts",
        .help = "After this many attempts, a job returns to the back of the queue; 0: never",
        .label = "To the back after attempts",
        .unset = "jobs keep their place",
        .applies_to = "jobs that [come back](concepts.md#order) from now on",
    },
    QueueOption<&QueueOptions::group_balance>{
        .name = "group_balance",
        .bit = 23,
        .level = kLevelOfYielding,
        .flag = "--group-balance",
        .help = "A group with this many reserved jobs lets less busy ones go first; 0: never",
        .label = "Reserved jobs at which a group yields",
        .unset = "all groups take turns",
        .applies_to = "the next hand-out of each [group](groups.md)",
    },
    QueueOption<&QueueOptions::group_max_jobs>{
        .name = "group_max_jobs",
        .bit = 24,
        .level = kLevelOfGroupCaps,
        .flag = "--group-max-jobs",
        .help = "Maximum number of jobs of one group; 0: no limit",
        .label = "Max jobs of each group",
        .unset = "no limit",
        .applies_to = "jobs that producers add to a [group](groups.md)",
    },
};

// Calls `visit` with each row whose bit is in `fields`, in the order of the bits. Each row has its
// own type, so the optimizer turns this into straight code.
template <class Visit>
constexpr void ForEachOption(uint32_t fields, const Visit& visit) {
  const auto visit_all = [&](const auto&... option) {
    (((fields & option.field()) != 0 ? visit(option) : void()), ...);
  };
  std::apply(visit_all, kOptionTable);
}

// The options that a shard of this level can store.
constexpr uint32_t OptionFieldsUpTo(FeatureLevel level) {
  uint32_t fields = 0;
  ForEachOption(UINT32_MAX, [&](const auto& option) {
    if (option.level <= level) fields |= option.field();
  });
  return fields;
}

inline constexpr uint32_t kAllQueueOptionFields = OptionFieldsUpTo(kNewestLevel);
// The options of levels 1 and 5 have fixed places in a queue's row and hash. Later ones are stored
// and hashed only if they differ from their defaults.
inline constexpr uint32_t kFirstLevelOptionFields = OptionFieldsUpTo(kFirstLevel);
inline constexpr uint32_t kLaterOptionFields =
    kAllQueueOptionFields & ~OptionFieldsUpTo(kLevelOfRates);
static_assert(kFirstLevelOptionFields == 0xff && OptionFieldsUpTo(kLevelOfRates) == 0x3ff,
              "released levels are frozen: a new option needs a new level");

// The mask of one option, for code that names it: kFieldOf<&QueueOptions::ttl>.
template <auto kMember>
inline constexpr uint32_t kFieldOf = std::get<QueueOption<kMember>>(kOptionTable).field();

// Short names. A new option needs none.
inline constexpr uint32_t kFieldDefaultLease = kFieldOf<&QueueOptions::default_lease>;
inline constexpr uint32_t kFieldRetry = kFieldOf<&QueueOptions::retry>;
inline constexpr uint32_t kFieldTtl = kFieldOf<&QueueOptions::ttl>;
inline constexpr uint32_t kFieldOnExpiry = kFieldOf<&QueueOptions::on_expiry>;
inline constexpr uint32_t kFieldMaxJobs = kFieldOf<&QueueOptions::max_jobs>;
inline constexpr uint32_t kFieldMaxBytes = kFieldOf<&QueueOptions::max_bytes>;
inline constexpr uint32_t kFieldMaxReserved = kFieldOf<&QueueOptions::max_reserved>;
inline constexpr uint32_t kFieldDedupWindow = kFieldOf<&QueueOptions::dedup_window>;
inline constexpr uint32_t kFieldMaxRate = kFieldOf<&QueueOptions::max_rate>;
inline constexpr uint32_t kFieldAlertAge = kFieldOf<&QueueOptions::alert_age>;

// The options that decide which groups have a turn.
inline constexpr uint32_t kGroupOptionFields =
    kFieldOf<&QueueOptions::group_max_reserved> | kFieldOf<&QueueOptions::group_failure> |
    kFieldOf<&QueueOptions::group_max_rate> | kFieldOf<&QueueOptions::group_runs> |
    kFieldOf<&QueueOptions::group_balance>;

// The options among `fields` that differ from their defaults.
inline uint32_t NonDefaultOptions(const QueueOptions& options, uint32_t fields) {
  uint32_t found = 0;
  ForEachOption(fields, [&](const auto& option) {
    if (option.Of(options) != option.Default()) found |= option.field();
  });
  return found;
}

// The lowest level that can store all options in `fields`.
FeatureLevel LevelOfOptions(uint32_t fields);

// `options`, with those in `fields` taken from `update`.
QueueOptions MergeOptions(QueueOptions options, const QueueOptions& update, uint32_t fields);

// Whether the machine accepts the values. It accepts more than the API's ranges, so that those can
// change without changing a logged result.
bool AreValidOptions(const QueueOptions& options);
bool IsValidPolicy(const RetryPolicy& retry);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_OPTION_TABLE_H_
