#include <algorithm>
#include <cstdio>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/warnings/warning_table.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/context.h"
#include "cli/flags/label_flags.h"
#include "cli/flags/limit_words.h"
#include "cli/flags/values.h"
#include "cli/output/job_output.h"
#include "cli/push/push_flags.h"
#include "cli/push/push_output.h"
#include "cli/push/push_requests.h"
#include "cli/queues/group_command.h"
#include "cli/queues/override_commands.h"
#include "cli/queues/queue_list_command.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "queue/model/option_table.h"

namespace holdfast {
namespace {

// The longest wait of a queue that is given a shortest one only.
constexpr absl::Duration kBackoffMax = absl::Hours(1);

struct QueueArguments {
  std::string queue;
  std::string from = "buried";
  uint32_t max = 1000;
  bool include_sleeping = false;
  std::vector<std::string> states;
  std::optional<absl::Duration> duration;
  std::string reason;
  bool stale = false;
  bool only_holds = false;
  bool forget_dedup_keys = false;
  bool yes = false;
};

// What is to change of a retry policy; the rest stays.
struct RetryChanges {
  std::optional<uint32_t> max_attempts;
  bool says_unlimited = false;  // the user wrote the word, not 0
  std::optional<absl::Duration> backoff_min;
  std::optional<absl::Duration> backoff_max;
  std::optional<uint32_t> multiplier;

  bool any() const {
    return max_attempts.has_value() || multiplier.has_value() || backoff_min.has_value() ||
           backoff_max.has_value();
  }
};

// What is to change of a rate limit; the rest stays.
struct RateChanges {
  std::string_view name = {};  // of the option
  std::string rate_flag = {};
  std::string burst_flag = {};
  std::optional<std::string> rate = {};
  std::optional<uint32_t> burst = {};
};

// The options of `queue set`; unset ones stay as they are.
struct QueueChanges {
  std::string queue;
  // One for each option with a single flag. It adds the option to the request if the flag was
  // given.
  std::vector<std::function<void(v1::UpdateQueueRequest*)>> setters;
  RetryChanges retry;
  bool default_retry = false;
  std::list<RateChanges> rates;  // a list, because the flags point into it
  bool group_ordered = false;
  bool retroactive_ttl = false;
  LabelFlags labels;
  uint64_t expected_revision = 0;
};

void PrintNumber(CliContext* context, const char* name, uint64_t number, const char* text) {
  if (context->json()) return context->PrintJson({{name, number}});
  std::printf("%llu %s %s\n", static_cast<unsigned long long>(number), number == 1 ? "job" : "jobs",
              text);
}

void PrintKicked(CliContext* context, const v1::KickResponse& response) {
  if (!context->json()) return PrintNumber(context, "kicked", response.kicked_jobs(), "kicked");
  nlohmann::json json = {{"kicked", response.kicked_jobs()}};
  if (response.skipped_sleeping() > 0) json["skipped_sleeping"] = response.skipped_sleeping();
  if (response.skipped_doubles() > 0) json["skipped_doubles"] = response.skipped_doubles();
  context->PrintJson(json);
}

void Kick(CliContext* context, const QueueArguments& arguments) {
  if (arguments.include_sleeping && arguments.from == "buried") {
    return context->Misuse(absl::InvalidArgumentError(
        "--include-sleeping needs --from delayed, which kicks the queue's other delayed jobs too"));
  }
  v1::KickRequest request;
  request.set_queue(arguments.queue);
  request.set_max_jobs(arguments.max);
  request.set_include_sleeping(arguments.include_sleeping);
  request.set_from(arguments.from == "buried"    ? v1::KICK_FROM_BURIED
                   : arguments.from == "delayed" ? v1::KICK_FROM_DELAYED
                                                 : v1::KICK_FROM_BURIED_ELSE_DELAYED);
  const auto response = context->Call(&v1::Holdfast::Stub::Kick, request);
  if (!response.has_value()) return;
  PrintKicked(context, *response);
  std::fflush(stdout);
  if (const uint32_t doubles = response->skipped_doubles(); doubles > 0) {
    // The response's warning has said why.
    context->Fail(absl::FailedPreconditionError(absl::StrCat(
        doubles, doubles == 1 ? " job stays" : " jobs stay",
        " buried. To go ahead anyway, use --accept ", std::string(kWarnKickDoublesJob.code))));
  }
  const uint32_t skipped = response->skipped_sleeping();
  if (skipped == 0 || context->json()) return;
  std::fprintf(stderr, "holdfast: skipped %u sleeping %s. %s\n", skipped,
               skipped == 1 ? "workflow" : "workflows",
               arguments.include_sleeping
                   ? "No kick fires a timer"
                   : "--include-sleeping ends sleeps early, but fires no timer");
}

void Purge(CliContext* context, const QueueArguments& arguments) {
  v1::PurgeQueueRequest request;
  request.set_queue(arguments.queue);
  for (const std::string& text : arguments.states) {
    const absl::StatusOr<v1::JobState> state = ParseState(text);
    if (!state.ok()) return context->Misuse(state.status());
    request.add_states(*state);
  }
  request.set_forget_dedup_keys(arguments.forget_dedup_keys);
  if (!arguments.yes && !ConfirmPurge(context, request)) return;
  const auto response = context->Call(&v1::Holdfast::Stub::PurgeQueue, request);
  if (!response.has_value()) return;
  const bool only_records =
      request.states_size() == 1 && request.states(0) == v1::JOB_STATE_FINISHED;
  PrintNumber(context, "deleted", response->deleted_jobs(),
              only_records ? "deleted from the history" : "deleted");
}

void PrintDone(CliContext* context, const std::string& queue, const char* done) {
  if (context->json()) return context->PrintJson({{"queue", queue}, {"result", done}});
  std::printf("queue %s %s\n", Printable(queue).c_str(), done);
}

void Pause(CliContext* context, const QueueArguments& arguments) {
  v1::PauseQueueRequest request;
  request.set_queue(arguments.queue);
  request.set_reason(arguments.reason);
  if (arguments.duration.has_value()) *request.mutable_duration() = ToProto(*arguments.duration);
  const auto response = context->Call(&v1::Holdfast::Stub::PauseQueue, request);
  if (response.has_value()) PrintDone(context, arguments.queue, "paused");
}

void Resume(CliContext* context, const QueueArguments& arguments) {
  v1::ResumeQueueRequest request;
  request.set_queue(arguments.queue);
  request.set_only_holds(arguments.only_holds);
  const auto response = context->Call(&v1::Holdfast::Stub::ResumeQueue, request);
  if (!response.has_value()) return;
  if (arguments.only_holds) return PrintDone(context, arguments.queue, "has no holds");
  PrintDone(context, arguments.queue, "resumed");
  const absl::StatusOr<v1::Queue> queue = context->client().GetQueue(arguments.queue);
  const uint64_t paused = queue.ok() ? queue->counts().paused_groups() : 0;
  if (paused == 0) return;
  std::fflush(stdout);
  std::fputs(absl::StrCat("holdfast: ", paused, paused == 1 ? " group stays" : " groups stay",
                          " paused. See holdfast queue groups ", ShellWord(arguments.queue),
                          " --overridden\n")
                 .c_str(),
             stderr);
}

enum class ShownPushParts : uint8_t { kSettings, kWithActivity };

// Without secrets. nullopt also if they cannot be read; the queue's own fields still tell of them.
std::optional<push::v1::GetPushResponse> PushSettingsToShow(CliContext* context,
                                                            const v1::Queue& queue,
                                                            ShownPushParts parts) {
  if (!queue.pushes()) return std::nullopt;
  push::v1::GetPushRequest request;
  request.set_queue(queue.name());
  request.set_show_activity(parts == ShownPushParts::kWithActivity);
  const auto response =
      context->client().Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), request);
  if (!response.ok() || !response->has_settings()) return std::nullopt;
  return *response;
}

void PrintQueue(CliContext* context, const v1::Queue& queue,
                const std::optional<push::v1::GetPushResponse>& push) {
  if (context->json()) {
    nlohmann::json json = QueueJson(queue);
    if (push.has_value()) json["push"] = PushSettingsJson(push->settings());
    if (push.has_value() && !push->activities().empty()) {
      json["push_activities"] = PushActivitiesJson(*push);
    }
    if (push.has_value() && push->has_progress()) {
      json["push_progress"] = PushProgressJson(push->progress());
    }
    return context->PrintJson(json);
  }
  std::printf("%s", QueueText(queue).c_str());
  if (!queue.pushes()) return;
  std::fputs(push ? PushSettingsText(*context, queue.name(), *push).c_str() : "push: on\n", stdout);
}

void GetQueue(CliContext* context, const QueueArguments& arguments) {
  v1::GetQueueRequest request;
  request.set_name(arguments.queue);
  request.set_stale(arguments.stale);
  const auto response = context->Call(&v1::Holdfast::Stub::GetQueue, request);
  if (!response.has_value()) return;
  // Only the leader has the push settings.
  PrintQueue(context, *response,
             arguments.stale
                 ? std::nullopt
                 : PushSettingsToShow(context, *response, ShownPushParts::kWithActivity));
}

void PrintQueueDemand(CliContext* context, const QueueArguments& arguments) {
  manage::v1::GetDemandRequest request;
  request.set_queue(arguments.queue);
  if (arguments.duration.has_value()) *request.mutable_job_time() = ToProto(*arguments.duration);
  const auto response =
      context->Call<manage::v1::GetDemandResponse>("/holdfast.manage.v1.Manage/GetDemand", request);
  if (!response.has_value()) return;
  if (context->json()) return context->PrintJson({{"demand", response->demand()}});
  std::printf("%u\n", response->demand());
}

void DeleteQueue(CliContext* context, const QueueArguments& arguments) {
  if (!arguments.yes && !ConfirmQueueDeletion(context, arguments.queue)) return;
  v1::DeleteQueueRequest request;
  request.set_name(arguments.queue);
  const auto response = context->Call(&v1::Holdfast::Stub::DeleteQueue, request);
  if (response.has_value()) PrintNumber(context, "deleted", response->deleted_jobs(), "deleted");
}

v1::UpdateQueueRequest ToRequest(const QueueChanges& changes) {
  v1::UpdateQueueRequest request;
  request.mutable_queue()->set_name(changes.queue);
  request.set_expected_revision(changes.expected_revision);
  request.set_retroactive_ttl(changes.retroactive_ttl);
  for (const auto& set : changes.setters) set(&request);
  return request;
}

void Apply(const RetryChanges& changes, v1::RetryPolicy* retry) {
  if (changes.max_attempts.has_value()) retry->set_max_attempts(*changes.max_attempts);
  if (changes.multiplier.has_value()) retry->set_multiplier_percent(*changes.multiplier);
  if (changes.backoff_max.has_value()) {
    *retry->mutable_backoff_max() = ToProto(*changes.backoff_max);
  }
  if (!changes.backoff_min.has_value()) return;
  *retry->mutable_backoff_min() = ToProto(*changes.backoff_min);
  if (!changes.backoff_max.has_value() && FromProto(retry->backoff_max()) < *changes.backoff_min) {
    *retry->mutable_backoff_max() = ToProto(std::max(kBackoffMax, *changes.backoff_min));
  }
}

// False after a complaint. `current`: nullptr if the policy is unknown.
bool CheckZeroAttempts(CliContext* context, const RetryChanges& changes,
                       const v1::RetryPolicy& current, const std::string& queue) {
  if (changes.max_attempts != 0U || changes.says_unlimited) return true;
  if (current.max_attempts() == 0) return true;
  return context->Warn(kWarnZeroIsUnlimited, queue, "--max-attempts 0 retries a job forever.");
}

// A retry policy is set as a whole: what is not named is taken from the one that the queue follows.
// False after a complaint.
bool AddRetryPolicy(CliContext* context, const QueueChanges& changes,
                    v1::UpdateQueueRequest* request) {
  v1::GetQueueRequest get;
  get.set_name(changes.queue);
  const auto queue = context->client().Call(&v1::Holdfast::Stub::GetQueue, get);
  if (!queue.ok() && !absl::IsNotFound(queue.status())) {
    context->Fail(queue.status());
    return false;
  }
  v1::RetryPolicy* retry = request->mutable_queue()->mutable_retry_policy();
  if (queue.ok()) {
    *retry = queue->retry_policy();
  } else {
    const auto defaults =
        context->Call(&v1::Holdfast::Stub::GetQueueDefaults, v1::GetQueueDefaultsRequest());
    if (!defaults.has_value()) return false;
    *retry = defaults->retry_policy();
  }
  if (!CheckZeroAttempts(context, changes.retry, *retry, changes.queue)) return false;
  // A response may leave out a backoff of 0, but in a request only an explicit 0 means at once.
  retry->mutable_backoff_min();
  Apply(changes.retry, retry);
  request->mutable_update_mask()->add_paths("retry_policy");
  return true;
}

// A rate limit is set as a whole, too, so a part that is not named comes from the queue. False
// after a complaint.
bool AddRateLimit(CliContext* context, const RateChanges& changes,
                  v1::UpdateQueueRequest* request) {
  absl::StatusOr<v1::RateLimit> rate = ParseRateLimit(changes.rate.value_or("none"));
  if (!rate.ok()) {
    context->Misuse(rate.status());
    return false;
  }
  v1::GetQueueRequest get;
  get.set_name(request->queue().name());
  absl::StatusOr<v1::Queue> queue = v1::Queue();
  if (!changes.rate.has_value() || (rate->jobs() > 0 && !changes.burst.has_value())) {
    queue = context->client().Call(&v1::Holdfast::Stub::GetQueue, get);
  }
  if (!queue.ok() && !absl::IsNotFound(queue.status())) {
    context->Fail(queue.status());
    return false;
  }
  const v1::RateLimit current = QueueRate(queue.value_or(v1::Queue()), changes.name);
  if (!changes.rate.has_value()) rate = current;
  if (rate->jobs() == 0 && changes.burst.has_value()) {
    context->Misuse(absl::InvalidArgumentError(
        absl::StrCat(changes.burst_flag, " needs a rate, such as ", changes.rate_flag, " 100/s")));
    return false;
  }
  rate->set_burst(changes.burst.value_or(current.burst()));
  v1::Queue::GetReflection()
      ->MutableMessage(request->mutable_queue(), QueueField(changes.name))
      ->CopyFrom(*rate);
  request->mutable_update_mask()->add_paths(std::string(changes.name));
  return true;
}

// Adds what --group-ordered stands for. --group-failure stop keeps the order too, so it stays.
absl::Status AddGroupOrder(const v1::Queue& current, v1::UpdateQueueRequest* request) {
  v1::Queue* const queue = request->mutable_queue();
  const auto& paths = request->update_mask().paths();
  if (std::find(paths.begin(), paths.end(), "group_max_reserved") == paths.end()) {
    queue->set_group_max_reserved(1);
    request->mutable_update_mask()->add_paths("group_max_reserved");
  }
  if (queue->group_failure() == v1::GROUP_FAILURE_UNSPECIFIED) {
    queue->set_group_failure(std::max(current.group_failure(), v1::GROUP_FAILURE_WAIT));
    request->mutable_update_mask()->add_paths("group_failure");
  }
  if (queue->group_max_reserved() != 1) {
    return absl::InvalidArgumentError(
        absl::StrCat("--group-ordered runs one job of a group at a time, which contradicts "
                     "--group-max-reserved ",
                     queue->group_max_reserved()));
  }
  if (queue->group_failure() == v1::GROUP_FAILURE_NEXT) {
    return absl::InvalidArgumentError(
        "--group-ordered makes a group wait for a retry, which contradicts --group-failure next");
  }
  if (queue->group_runs()) {
    return absl::InvalidArgumentError(
        "--group-ordered runs one job of a group at a time, which contradicts --group-runs. "
        "Runs keep the order by themselves, so leave out --group-ordered");
  }
  return absl::OkStatus();
}

void PrintDefaults(CliContext* context, const v1::QueueDefaults& defaults) {
  if (context->json()) return context->PrintJson(DefaultsJson(defaults));
  std::printf("%s", DefaultsText(defaults).c_str());
}

void Defaults(CliContext* context, const RetryChanges& changes) {
  auto defaults =
      context->Call(&v1::Holdfast::Stub::GetQueueDefaults, v1::GetQueueDefaultsRequest());
  if (!defaults.has_value()) return;
  if (!changes.any()) return PrintDefaults(context, *defaults);
  if (!CheckZeroAttempts(context, changes, defaults->retry_policy(), "")) return;
  v1::UpdateQueueDefaultsRequest request;
  *request.mutable_retry_policy() = defaults->retry_policy();
  request.mutable_retry_policy()->mutable_backoff_min();  // keeps a backoff of 0
  Apply(changes, request.mutable_retry_policy());
  defaults = context->Call(&v1::Holdfast::Stub::UpdateQueueDefaults, request);
  if (defaults.has_value()) PrintDefaults(context, *defaults);
}

// Sets the options before the push settings, so that the first push already obeys the limits.
// nullopt after a complaint.
std::optional<v1::Queue> StoreQueueChanges(CliContext* context,
                                           const v1::UpdateQueueRequest& request,
                                           const LabelFlags& labels, PushFlags* push) {
  if (!push->any()) return labels.Update(context, request);
  if (!push->Prepare(context, request.queue().name())) return std::nullopt;
  const bool has_options =
      request.update_mask().paths_size() > 0 || labels.any() || request.expected_revision() != 0;
  if (has_options && !(push->Rehearse(context) && labels.Update(context, request))) {
    return std::nullopt;
  }
  if (!push->Apply(context)) {
    if (has_options) {
      std::fputs("holdfast: the queue's other options were set. Run the command again\n", stderr);
    }
    return std::nullopt;
  }
  v1::GetQueueRequest get;
  get.set_name(request.queue().name());
  return context->Call(&v1::Holdfast::Stub::GetQueue, get);
}

void PrintChangedQueue(CliContext* context, const v1::Queue& queue, const PushFlags& flags) {
  auto push = PushSettingsToShow(context, queue, ShownPushParts::kSettings);
  push::v1::PushSettings unread;
  const int secrets = flags.RevealNewSecrets(push ? push->mutable_settings() : &unread);
  PrintQueue(context, queue, push);
  if (secrets == 0) return;
  std::fprintf(stderr,
               "holdfast: receivers verify the signatures with %s again: "
               "holdfast push show %s --secrets\n",
               secrets == 1 ? "this secret. To see it" : "these secrets. To see them",
               ShellWord(queue.name()).c_str());
}

void SetQueue(CliContext* context, const QueueChanges& changes, PushFlags* push) {
  v1::UpdateQueueRequest request = ToRequest(changes);
  if (changes.group_ordered) {
    v1::GetQueueRequest get;
    get.set_name(changes.queue);
    const auto current = context->client().Call(&v1::Holdfast::Stub::GetQueue, get);
    const absl::Status added = AddGroupOrder(current.value_or(v1::Queue()), &request);
    if (!added.ok()) return context->Misuse(added);
    if (!current.ok() && !absl::IsNotFound(current.status()))
      return context->Fail(current.status());
  }
  if (changes.default_retry) request.mutable_update_mask()->add_paths("retry_policy");
  if (changes.retry.any() && !AddRetryPolicy(context, changes, &request)) return;
  for (const RateChanges& limit : changes.rates) {
    const bool is_given = limit.rate.has_value() || limit.burst.has_value();
    if (is_given && !AddRateLimit(context, limit, &request)) return;
  }
  if (request.update_mask().paths_size() == 0 && !changes.labels.any() && !push->any()) {
    return context->Misuse(absl::InvalidArgumentError(
        "queue set needs at least one option; see holdfast queue set --help"));
  }
  const std::optional<v1::Queue> response =
      StoreQueueChanges(context, request, changes.labels, push);
  if (!response.has_value()) return;
  PrintChangedQueue(context, *response, *push);
  const auto& paths = request.update_mask().paths();
  const bool limits_history = std::any_of(paths.begin(), paths.end(), [](const std::string& path) {
    return path.starts_with("keep_finished_max");
  });
  if (limits_history && FromProto(response->keep_finished()) == absl::ZeroDuration()) {
    std::fputs(
        "holdfast: the queue's history is still off. To turn it on, add --keep-finished 7d\n",
        stderr);
  }
}

// `*value` is what was given, checked; untouched if it was not given.
void AddSize(CLI::App* app, const std::string& flag, std::optional<uint64_t>* value,
             const std::string& help) {
  app->add_option_function<std::string>(
         flag, [value](const std::string& text) { *value = *ParseSize(text); }, help)
      ->type_name("SIZE")
      ->check([](const std::string& text) {
        const auto parsed = ParseSize(text);
        return parsed.ok() ? std::string() : std::string(parsed.status().message());
      });
}

void AddRetryOptions(CLI::App* command, RetryChanges* changes) {
  command
      ->add_option("--max-attempts", changes->max_attempts,
                   "Failures after which a job is buried, or unlimited")
      ->transform([changes](const std::string& text) -> std::string {
        if (!IsUnlimitedWord(text)) return text;
        changes->says_unlimited = true;
        return "0";
      });
  AddDuration(command, "--backoff-min", &changes->backoff_min,
              "Wait after the first failure; 0: retry at once");
  AddDuration(command, "--backoff-max", &changes->backoff_max,
              "Longest wait; default: 1h if --backoff-min is set");
  command->add_option("--backoff-multiplier", changes->multiplier,
                      "Each wait as a percentage of the one before, 100 to 1000; 200 doubles it");
}

// Returns the variable for an option's flag. If the flag is given, `store` puts its value into the
// option's field.
template <class Value, class Store>
std::optional<Value>* FlagVariable(std::string_view name, QueueChanges* changes, Store store) {
  auto value = std::make_shared<std::optional<Value>>();
  changes->setters.push_back([name, value, store](v1::UpdateQueueRequest* request) {
    if (!value->has_value()) return;
    request->mutable_update_mask()->add_paths(std::string(name));
    store(*v1::Queue::GetReflection(), request->mutable_queue(), QueueField(name), **value);
  });
  return value.get();
}

template <class Row>
void AddOptionFlags(CLI::App* command, const Row& option, const OptionRange<LogDuration>& /*range*/,
                    QueueChanges* changes) {
  const auto store = [](const auto& reflection, auto* queue, auto* field, absl::Duration span) {
    reflection.MutableMessage(queue, field)->CopyFrom(ToProto(span));
  };
  AddDuration(command, std::string(option.flag),
              FlagVariable<absl::Duration>(option.name, changes, store), std::string(option.help));
}

template <class Row>
void AddOptionFlags(CLI::App* command, const Row& option, const OptionRange<uint64_t>& range,
                    QueueChanges* changes) {
  const auto store = [](const auto& reflection, auto* queue, auto* field, uint64_t number) {
    reflection.SetUInt64(queue, field, number);
  };
  std::optional<uint64_t>* const value = FlagVariable<uint64_t>(option.name, changes, store);
  const std::string flag(option.flag);
  const std::string help(option.help);
  if (range.unit == OptionUnit::kBytes) return AddSize(command, flag, value, help);
  command->add_option(flag, *value, help);
}

template <class Row, class Enum>
requires std::is_enum_v<Enum>
void AddOptionFlags(CLI::App* command, const Row& option, const OptionRange<Enum>& range,
                    QueueChanges* changes) {
  const std::vector<std::string> words(range.words.begin(), range.words.begin() + range.size());
  const auto store = [words](const auto& reflection, auto* queue, auto* field, const auto& word) {
    const auto place = std::find(words.begin(), words.end(), word) - words.begin();
    reflection.SetEnumValue(queue, field, static_cast<int>(place) + 1);
  };
  command
      ->add_option(std::string(option.flag),
                   *FlagVariable<std::string>(option.name, changes, store),
                   std::string(option.help))
      ->check(CLI::IsMember(words));
}

template <class Row>
void AddOptionFlags(CLI::App* command, const Row& option, const OptionRange<std::string>& /*range*/,
                    QueueChanges* changes) {
  const auto store = [](const auto& reflection, auto* queue, auto* field, const auto& text) {
    reflection.SetString(queue, field, text);
  };
  std::optional<std::string>* const value = FlagVariable<std::string>(option.name, changes, store);
  // CLI11 would take "" for a missing value, but it restores the default.
  command->add_option_function<std::string>(
      std::string(option.flag), [value](const std::string& text) { *value = text; },
      std::string(option.help));
}

template <class Row>
void AddOptionFlags(CLI::App* command, const Row& /*option*/, OptionRange<RetryPolicy> /*range*/,
                    QueueChanges* changes) {
  AddRetryOptions(command, &changes->retry);
  command->add_flag("--default-retry", changes->default_retry,
                    "Use the cluster's default retry policy; see holdfast queue defaults");
}

template <class Row>
void AddOptionFlags(CLI::App* command, const Row& option, OptionRange<bool> /*range*/,
                    QueueChanges* changes) {
  const auto store = [](const auto& reflection, auto* queue, auto* field, bool on) {
    reflection.SetBool(queue, field, on);
  };
  std::optional<bool>* const value = FlagVariable<bool>(option.name, changes, store);
  const std::string flag(option.flag);
  CLI::Option* const on = command->add_flag_function(
      flag, [value](int64_t count) { *value = count > 0; }, std::string(option.help));
  command
      ->add_flag_function(
          "--no" + flag.substr(1), [value](int64_t count) { *value = count <= 0; },
          "Turn off " + flag)
      ->excludes(on);
}

// The option max_rate has the flags --max-rate and --burst. A prefix of its name goes before both.
template <class Row>
void AddOptionFlags(CLI::App* command, const Row& option, OptionRange<RateLimit> /*range*/,
                    QueueChanges* changes) {
  RateChanges& limit = changes->rates.emplace_back();
  limit.name = option.name;
  limit.rate_flag = "--" + absl::StrReplaceAll(std::string(option.name), {{"_", "-"}});
  limit.burst_flag = absl::StrReplaceAll(limit.rate_flag, {{"max-rate", "burst"}});
  const bool is_per_group = (option.field() & kGroupOptionFields) != 0;
  command
      ->add_option(limit.rate_flag, limit.rate,
                   absl::StrCat("Maximum rate of hand-outs ",
                                is_per_group ? "of each group" : "to all workers",
                                ", e.g. 100/s or 500/h; none: no limit"))
      ->type_name("RATE");
  command
      ->add_option(limit.burst_flag, limit.burst,
                   "Jobs that " + limit.rate_flag + " allows at once after a quiet time; default 1")
      ->check(CLI::Range(1u, kRateJobsMax));
}

template <class Row>
void AddOptionFlags(CLI::App* command, const Row& /*option*/, OptionRange<QueueLabels> /*range*/,
                    QueueChanges* changes) {
  changes->labels.AddTo(command);
}

void AddQueueSet(CLI::App* queue, CliContext* context) {
  CLI::App* command = queue->add_subcommand(
      "set", "Changes the options that you name, and creates the queue if necessary");
  auto changes = std::make_shared<QueueChanges>();
  command->add_option("queue", changes->queue, "Queue")->required();
  const auto add = [&](const auto& option) {
    AddOptionFlags(command, option, option.range, changes.get());
  };
  constexpr uint32_t kListedFirst =
      kFieldDefaultLease | kFieldTtl | kFieldOnExpiry | kFieldDedupWindow;
  ForEachOption(kListedFirst, add);
  ForEachOption(~kListedFirst, add);
  command->add_flag(
      "--group-ordered", changes->group_ordered,
      "Keep each group in order; short for --group-max-reserved 1 --group-failure wait");
  command
      ->add_flag("--retroactive-ttl", changes->retroactive_ttl,
                 "Apply a shorter --ttl to the waiting jobs too, counted from their enqueue. A "
                 "longer one extends them anyway")
      ->needs("--ttl");
  AddExpectedRevision(command, &changes->expected_revision);
  auto push = std::make_shared<PushFlags>();
  push->AddTo(command);
  command->callback([context, changes, push] {
    if (changes->default_retry && changes->retry.any()) {
      return context->Misuse(absl::InvalidArgumentError(
          "--default-retry leaves the queue without a retry policy: give no other retry options"));
    }
    SetQueue(context, *changes, push.get());
  });
}

CLI::App* AddOnQueue(CLI::App* app, CliContext* context, const char* name, const char* help,
                     void (*run)(CliContext*, const QueueArguments&),
                     const std::shared_ptr<QueueArguments>& arguments) {
  CLI::App* command = app->add_subcommand(name, help);
  command->add_option("queue", arguments->queue, "Queue")->required();
  command->callback([context, run, arguments] { run(context, *arguments); });
  return command;
}

void AddQueueDemand(CLI::App* queue, CliContext* context) {
  auto arguments = std::make_shared<QueueArguments>();
  CLI::App* const command = AddOnQueue(queue, context, "demand",
                                       "Prints how many jobs could run at once, for an autoscaler",
                                       PrintQueueDemand, arguments);
  AddDuration(command, "--job-time", &arguments->duration,
              "How long a typical job runs, for queues with a rate limit; default 1s");
}

}  // namespace

void AddQueueCommands(CLI::App* app, CliContext* context) {
  auto kick = std::make_shared<QueueArguments>();
  CLI::App* command =
      AddOnQueue(app, context, "kick", "Makes a queue's buried jobs ready", Kick, kick);
  command->add_option("--max", kick->max, "Maximum number of jobs to kick")->capture_default_str();
  command->add_flag("--include-sleeping", kick->include_sleeping,
                    "With --from delayed: also end the sleeps of workflows");
  command
      ->add_option("--from", kick->from,
                   "Which jobs: buried, delayed, or any (the buried ones, or the delayed ones if "
                   "none is buried)")
      ->capture_default_str()
      ->check(CLI::IsMember({"any", "buried", "delayed"}));

  auto pause = std::make_shared<QueueArguments>();
  command = AddOnQueue(app, context, "pause", "Stops handing out a queue's jobs", Pause, pause);
  AddDuration(command, "--for", &pause->duration, "How long; default: until you resume the queue");
  command->add_option("--reason", pause->reason, "Why; shown wherever the queue appears");

  auto resume = std::make_shared<QueueArguments>();
  command = AddOnQueue(app, context, "resume",
                       "Ends a pause, and the holds of a queue, its groups and subscribers", Resume,
                       resume);
  command->add_flag("--only-holds", resume->only_holds, "End the holds, and leave a pause");

  auto purge = std::make_shared<QueueArguments>();
  command = AddOnQueue(app, context, "purge", "Deletes all jobs of a queue", Purge, purge);
  command
      ->add_option(
          "--state", purge->states,
          "Only jobs in this state; may be repeated. Records go only with --state finished")
      ->allow_extra_args(false);
  command->add_flag("--forget-dedup-keys", purge->forget_dedup_keys, "Also end all dedup windows");
  AddYesFlag(command, &purge->yes);

  CLI::App* queue = app->add_subcommand("queue", "Lists, shows, changes or deletes queues");
  queue->require_subcommand(1);
  AddQueueListCommand(queue, context);
  auto get = std::make_shared<QueueArguments>();
  command =
      AddOnQueue(queue, context, "get", "Shows a queue's shard, counts and options", GetQueue, get);
  command->alias("show");
  AddStale(command, &get->stale);
  AddGroupsCommand(queue, context);
  AddOverrideCommands(queue, context);
  AddQueueDemand(queue, context);
  AddQueueSet(queue, context);
  auto defaults = std::make_shared<RetryChanges>();
  command = queue->add_subcommand(
      "defaults", "Shows or changes what applies to all queues without a retry policy");
  AddRetryOptions(command, defaults.get());
  command->callback([context, defaults] { Defaults(context, *defaults); });
  auto remove = std::make_shared<QueueArguments>();
  command = AddOnQueue(queue, context, "delete", "Deletes a queue with all its jobs", DeleteQueue,
                       remove);
  AddYesFlag(command, &remove->yes);
}

}  // namespace holdfast
