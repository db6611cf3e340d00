// Writing and reading the command language; the rest of text.h is in text.cc.

#include <algorithm>
#include <cstdlib>
#include <sstream>
#include <type_traits>

#include "base/check.h"
#include "queue/model/workflow.h"
#include "queue/testing/command_words.h"
#include "queue/testing/history_text.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

// --- Writing.

std::string LeasesText(const LeaseRefs& leases) {
  std::ostringstream out;
  for (const LeaseRef& lease : leases) {
    out << " " << lease.job.value() << "/" << lease.token.value();
  }
  return out.str();
}

template <class Ids>
std::string IdsText(const Ids& ids) {
  std::ostringstream out;
  for (const JobId id : ids) out << " " << id.value();
  return out.str();
}

std::string PastText(const JobPast& past) {
  std::string text = std::to_string(past.id.value()) + ":" +
                     DurationText(past.created - kTestOrigin) + ":" + DurationText(past.delay);
  for (const uint32_t count :
       {past.reserves, past.timeouts, past.releases, past.buries, past.kicks}) {
    text += ":" + std::to_string(count);
  }
  return text;
}

std::string KeepWord(uint32_t seconds) {
  return WordIf(seconds != 0, "keep", DurationText(LogDuration::Seconds(seconds)));
}

// A ChildKey is @PARENT:STEP.
std::string KeyWord(std::string_view key) {
  const JobId parent = ParentInKey(key);
  if (parent == JobId()) return WordIf(!key.empty(), "key", std::string(key));
  return " key=@" + std::to_string(parent.value()) + ":" +
         std::string(key.substr(ChildKey(parent, "").size()));
}

std::string Text(const EnqueueCommand& c) {
  if (c.batch.has_value()) return TravelText(c);
  std::string text = "enqueue " + std::string(c.queue);
  for (size_t i = 0; i < c.jobs.size(); ++i) text += (i == 0 ? "" : " ,") + SpecText(c.jobs[i]);
  return text;
}
std::string Text(const ReserveCommand& c) {
  std::string text = "reserve ";
  for (size_t i = 0; i < c.queues.size(); ++i) {
    text += (i == 0 ? "" : ",") + std::string(c.queues[i]);
  }
  return text + (c.knows_waits ? " knows-waits" : "") +
         WordIf(c.max != 1, "max", std::to_string(c.max)) +
         WordIf(c.turn != 0, "turn", std::to_string(c.turn)) +
         WordIf(!c.holder.none(), "holder", HolderText(c.holder)) +
         WordIf(c.lease != LogDuration(), "lease", DurationText(c.lease));
}
std::string Text(const ReserveJobCommand& c) {
  return "reserve-job " + std::to_string(c.job.value()) +
         WordIf(!c.holder.none(), "holder", HolderText(c.holder)) +
         WordIf(c.lease != LogDuration(), "lease", DurationText(c.lease));
}
std::string Text(const DeleteCommand& c) {
  return "delete" + LeasesText(c.leases) + ResultWords(c.results) +
         WordIf(!c.worker.empty(), "by", std::string(c.worker));
}
std::string Text(const DeleteJobCommand& c) {
  return "delete-job" + IdsText(c.jobs) + (c.reserved == ReservedJobs::kCancel ? " cancel" : "") +
         KeepWord(c.keep_seconds) + (c.result.has_value() ? ResultWords({*c.result}) : "");
}
std::string Text(const ReleaseCommand& c) {
  return "release" + LeasesText(c.leases) + (c.mode == ReleaseMode::kFail ? " fail" : "") +
         WordIf(c.hold != LogDuration(), "hold", DurationText(c.hold)) +
         WordIf(c.hold_group != LogDuration(), "hold_group", DurationText(c.hold_group)) +
         FailureWords(c.failure) +
         WordIf(c.priority.has_value(), "priority", std::to_string(c.priority.value_or(0))) +
         WordIf(c.delay.has_value(), "delay", DurationText(c.delay.value_or(LogDuration())));
}
std::string Text(const TouchCommand& c) {
  return "touch" + LeasesText(c.leases) + (c.new_token ? " new-token" : "") +
         ProgressWords(c.progress) +
         WordIf(c.lease != LogDuration(), "lease", DurationText(c.lease));
}
std::string Text(const BuryCommand& c) {
  return "bury" + LeasesText(c.leases) + FailureWords(c.failure) +
         WordIf(c.priority.has_value(), "priority", std::to_string(c.priority.value_or(0)));
}
std::string Text(const ReturnUndeliveredCommand& c) { return "return" + LeasesText(c.leases); }
constexpr const char* kPendingVerbs[] = {"renew", "commit", "roll-back"};  // by PendingAction
std::string Text(const SettlePendingCommand& c) {
  return kPendingVerbs[static_cast<int>(c.action)] + LeasesText(c.leases);
}
std::string Text(const KickCommand& c) {
  return "kick " + std::string(c.queue) + (c.takes_sleepers ? " sleepers" : "") +
         " bound=" + std::to_string(c.bound) +
         WordIf(c.from != KickFrom::kBuriedElseDelayed, "from",
                c.from == KickFrom::kBuried ? "buried" : "delayed");
}
std::string Text(const PauseQueueCommand& c) {
  return "pause " + std::string(c.queue) + " for=" + DurationText(c.duration) +
         (c.existence == Existence::kCreate ? " create" : "") +
         WordIf(!c.reason.empty(), "reason", std::string(c.reason));
}
std::string Text(const UpdateGroupCommand& c) {
  const auto& [limit, rate, paused, since, jobs] = c.overrides;
  return "group " + std::string(c.queue) + " " + std::string(c.group.empty() ? "-" : c.group) +
         WordIf((c.fields & kOverrideMaxReserved) != 0, "max_reserved",
                limit.has_value() ? std::to_string(*limit) : "unset") +
         WordIf((c.fields & kOverrideMaxRate) != 0, "rate",
                rate.has_value() ? RateText(*rate) : "unset") +
         WordIf((c.fields & kOverrideMaxJobs) != 0, "max_jobs",
                jobs.has_value() ? std::to_string(*jobs) : "unset") +
         WordIf((c.fields & kOverridePaused) != 0, "paused", paused ? "1" : "0") +
         WordIf(c.groups_max != kOverriddenGroupsMax, "groups_max", std::to_string(c.groups_max));
}
std::string Text(const PurgeQueueCommand& c) {
  std::string states;
  for (int state = 0; state < kJobStates; ++state) {
    if ((c.states >> state & 1) == 0) continue;
    states += (states.empty() ? "" : ",") + std::string(StateText(static_cast<JobState>(state)));
  }
  if ((c.states & kPurgeFinished) != 0) states += states.empty() ? "finished" : ",finished";
  return "purge " + std::string(c.queue) + WordIf(c.states != 0xf, "states", states);
}
std::string Text(const PutQueueOptionsCommand& c) {
  return "options " + std::string(c.queue) + OptionsText(c.options, c.fields);
}
std::string Text(const ConfigureQueueCommand& c) {
  constexpr const char* kPresences[] = {"", " present", " absent"};
  const DelayChange delays = c.delay_change.value_or(DelayChange());
  return "configure " + std::string(c.queue) + kPresences[static_cast<int>(c.presence)] +
         WordIf(c.push_version != kAnyVersion, "version", std::to_string(c.push_version)) +
         WordIf(c.push.has_value(), "push", std::string(c.push.value_or(""))) +
         (c.retimes_ttl ? " retime-ttl" : "") +
         WordIf(c.delay_change.has_value(), "delay_was", DurationText(delays.before)) +
         WordIf(c.delay_change.has_value(), "delay", DurationText(delays.after)) +
         OptionsText(c.options, c.fields);
}
std::string Text(const DeleteQueueCommand& c) { return "delete-queue " + std::string(c.queue); }
std::string Text(const CloseHolderCommand& c) {
  constexpr const char* kEnds[] = {"", " lost", " left"};
  return "close-holder " + HolderText(c.holder) + kEnds[static_cast<int>(c.end)];
}
std::string Text(const AbandonCommand& c) {
  return "abandon" + LeasesText(c.leases) + " grace=" + DurationText(c.grace) +
         WordIf(!c.holder.none(), "holder", HolderText(c.holder));
}
std::string Text(const AdoptCommand& c) {
  return "adopt" + LeasesText(c.leases) + " holder=" + HolderText(c.holder) +
         " run=" + DurationText(c.run);
}
std::string Text(const NotifyHolderCommand& c) {
  return "notify" + LeasesText(c.leases) + WordIf(!c.holder.none(), "holder", HolderText(c.holder));
}
std::string Text(const ReportCommand& c) {
  return "report" + LeasesText(LeaseRefs(c.received.begin(), c.received.end())) +
         " holder=" + HolderText(c.holder);
}
std::string Text(const NodeLostCommand& c) {
  return "node-lost " + std::to_string(c.node.value()) +
         " incarnation=" + std::to_string(c.incarnation);
}
std::string Text(const ExpireCommand& c) {
  return "expire" + WordIf(c.max != 1000, "max", std::to_string(c.max)) +
         (c.order == DueOrder::kNewestFirst ? " newest-first" : "");
}
std::string Text(const OpenSessionCommand& c) {
  return "open-session idle=" + DurationText(c.idle_limit);
}
std::string Text(const CloseSessionCommand& c) {
  return "close-session " + std::to_string(c.session.value());
}
std::string Text(const PutSettingsCommand& c) {
  return "settings requests_max=" + std::to_string(c.settings.requests_max) +
         " sessions_max=" + std::to_string(c.settings.sessions_max) +
         " session_outcomes_max=" + std::to_string(c.settings.session_outcomes_max) +
         " queues_max=" + std::to_string(c.settings.queues_max) +
         " linger=" + DurationText(c.settings.idle_queue_linger);
}
std::string Text(const PutClusterRecordCommand& c) {
  return "cluster-record " + std::string(c.record) + " version=" + std::to_string(c.version);
}
std::string Text(const RaiseLevelCommand& c) {
  return "raise-level " + std::to_string(c.level.value()) +
         WordIf(c.default_retry != RetryPolicy(), "retry", RetryText(c.default_retry));
}
std::string Text(const MarkStateCommand&) { return "mark-state"; }
std::string Text(const PutDefaultRetryCommand& c) { return "default-retry " + RetryText(c.retry); }
std::string Text(const PutCatalogCommand& c) {
  std::string text = "catalog";
  for (const CatalogWrite& write : c.writes) {
    text += " " + std::string(write.key) + ":" +
            (write.version == kAnyVersion ? "any" : std::to_string(write.version));
    if (write.value.has_value()) text += ":" + std::string(*write.value);
  }
  return text;
}
template <class Body>
std::string ScheduleWords(const Body& c) {
  return std::string(c.queue) + " " + std::string(c.name);
}
std::string Text(const PutScheduleCommand& c) {
  return "schedule " + ScheduleWords(c) + " spec=" + std::string(c.spec) +
         " next=" + TimeText(c.next) + " shift=" + DurationText(c.shift) +
         " version=" + std::to_string(c.expected_version) +
         " expected=" + TimeText(c.expected_next);
}
std::string Text(const DeleteScheduleCommand& c) { return "delete-schedule " + ScheduleWords(c); }
std::string Text(const TickCommand& c) {
  return "tick " + ScheduleWords(c) + " version=" + std::to_string(c.version) +
         " expected=" + TimeText(c.expected) + " next=" + TimeText(c.next) +
         " shift=" + DurationText(c.shift) + " missed=" + std::to_string(c.missed) +
         " tick=" + TimeText(c.tick) + (c.job.has_value() ? " job" + SpecText(*c.job) : "");
}

// --- Reading.

uint32_t ReadKeep(CommandWords* words) {
  return static_cast<uint32_t>(words->Duration("keep").micros() / 1'000'000);
}

std::string_view ReadKeyWord(CommandWords* words) {
  const std::string key = words->Named("key").value_or("");
  if (!key.starts_with('@')) return Intern(key);
  const size_t colon = key.find(':');
  return Intern(ChildKey(JobId(words->ToNumber(key.substr(1, colon - 1))), key.substr(colon + 1)));
}

// ID:CREATED:DELAY:RESERVES:TIMEOUTS:RELEASES:BURIES:KICKS
JobPast ReadPast(const std::string& text, CommandWords* words) {
  const std::vector<std::string> parts = SplitWords(text, ':');
  if (parts.size() != 8) {
    words->Fail("not a past: " + text);
    return JobPast();
  }
  const auto count = [&](size_t at) { return static_cast<uint32_t>(words->ToNumber(parts[at])); };
  return {JobId(words->ToNumber(parts[0])),
          kTestOrigin + words->ToDuration(parts[1]),
          words->ToDuration(parts[2]),
          count(3),
          count(4),
          count(5),
          count(6),
          count(7)};
}

void ReadSpecs(std::string_view text, EnqueueCommand* command, CommandWords* errors) {
  for (size_t comma = 0; comma != std::string_view::npos;) {
    comma = text.find(',');
    CommandWords words(text.substr(0, comma));
    if (comma != std::string_view::npos) text.remove_prefix(comma + 1);
    const JobSpec spec = ReadSpec(&words);
    uint64_t times = 1;
    if (words.HasNext()) {
      const std::string repeat = words.Next();
      if (repeat[0] != 'x') words.Fail("what is " + repeat + "?");
      times = words.ToNumber(repeat.substr(1));
    }
    if (const std::string error = words.Error(); !error.empty()) errors->Fail(error);
    for (uint64_t i = 0; i < times; ++i) command->jobs.push_back(spec);
  }
}

// ATTEMPTS:MIN:MAX:PERCENT
RetryPolicy ReadRetry(const std::string& text, CommandWords* words) {
  const std::vector<std::string> parts = SplitWords(text, ':');
  if (parts.size() != 4) {
    words->Fail("not a retry policy: " + text);
    return RetryPolicy();
  }
  return {static_cast<uint32_t>(words->ToNumber(parts[0])), words->ToDuration(parts[1]),
          words->ToDuration(parts[2]), static_cast<uint32_t>(words->ToNumber(parts[3]))};
}

// JOBS:PERIOD:BURST
RateLimit ReadRate(const std::string& text, CommandWords* words) {
  std::vector<std::string> parts = SplitWords(text, ':');
  parts.resize(3, "1");
  return {.jobs = static_cast<uint32_t>(words->ToNumber(parts[0])),
          .burst = static_cast<uint32_t>(words->ToNumber(parts[2])),
          .period = words->ToDuration(parts[1])};
}

// KEY:VALUE/KEY:VALUE
QueueLabels ReadLabelWords(const std::string& text) {
  QueueLabels::Map map;
  for (const std::string& label : SplitWords(text, '/')) {
    const size_t colon = label.find(':');
    map[label.substr(0, colon)] = label.substr(colon + 1);
  }
  return QueueLabels(map);
}

QueueOptions ReadOptions(CommandWords* words, uint32_t* fields) {
  QueueOptions options;
  *fields = 0;
  ForEachOption(kAllQueueOptionFields, [&]<class Row>(const Row& option) {
    const std::optional<std::string> text = words->Named(ScriptNameOfOption(option.name));
    if (!text.has_value()) return;
    *fields |= option.field();
    using Value = typename Row::Value;
    Value& value = *option.In(&options);
    if constexpr (std::is_same_v<Value, LogDuration>) {
      value = words->ToDuration(*text);
    } else if constexpr (std::is_enum_v<Value>) {
      const auto& known = option.range.words;
      const auto word = std::find(known.begin(), known.end(), *text);
      if (word == known.end()) words->Fail("not a choice: " + *text);
      value = static_cast<Value>(word - known.begin());
    } else if constexpr (std::is_same_v<Value, std::string>) {
      value = *text;
    } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
      value = ReadRetry(*text, words);
    } else if constexpr (std::is_same_v<Value, RateLimit>) {
      value = ReadRate(*text, words);
    } else if constexpr (std::is_same_v<Value, QueueLabels>) {
      value = ReadLabelWords(*text);
    } else {
      value = words->ToNumber(*text);
    }
  });
  return options;
}

uint8_t ReadStates(CommandWords* words) {
  const std::optional<std::string> names = words->Named("states");
  if (!names.has_value()) return 0xf;
  uint8_t states = 0;
  for (const std::string& name : SplitWords(*names, ',')) {
    if (name == "finished") states |= kPurgeFinished;
    for (int state = 0; state < kJobStates; ++state) {
      if (name == StateText(static_cast<JobState>(state))) {
        states = static_cast<uint8_t>(states | 1 << state);
      }
    }
  }
  if (states == 0) words->Fail("states=ready,delayed,reserved,buried,finished");
  return states;
}

ReserveCommand ReadReserve(CommandWords* words) {
  ReserveCommand c;
  for (const std::string& name : SplitWords(words->Next(), ',')) c.queues.push_back(Intern(name));
  c.max = static_cast<uint32_t>(words->Number("max", 1));
  c.knows_waits = words->Flag("knows-waits");
  c.turn = words->OptionalNumber("turn").value_or(0);
  c.holder = words->ToHolder(words->Named("holder").value_or("none"));
  c.lease = words->Duration("lease");
  return c;
}

ReserveJobCommand ReadReserveJob(CommandWords* words) {
  ReserveJobCommand c;
  c.job = JobId(words->ToNumber(words->Next()));
  c.holder = words->ToHolder(words->Named("holder").value_or("none"));
  c.lease = words->Duration("lease");
  return c;
}

ReleaseCommand ReadRelease(CommandWords* words) {
  ReleaseCommand c;
  c.leases = words->Leases();
  if (words->Flag("fail")) c.mode = ReleaseMode::kFail;
  c.priority = words->OptionalNumber("priority");
  c.delay = words->OptionalDuration("delay");
  c.hold = words->Duration("hold");
  c.hold_group = words->Duration("hold_group");
  c.failure = ReadFailureWords(words);
  return c;
}

KickCommand ReadKick(CommandWords* words) {
  KickCommand c;
  c.queue = Intern(words->Next());
  c.bound = static_cast<uint32_t>(words->Number("bound", 1));
  const std::string from = words->Named("from").value_or("");
  c.takes_sleepers = words->Flag("sleepers");
  if (from == "buried") c.from = KickFrom::kBuried;
  if (from == "delayed") c.from = KickFrom::kDelayed;
  return c;
}

PauseQueueCommand ReadPause(CommandWords* words) {
  PauseQueueCommand c;
  c.queue = Intern(words->Next());
  c.duration = words->Duration("for");
  c.reason = Intern(words->Named("reason").value_or(""));
  if (words->Flag("create")) c.existence = Existence::kCreate;
  return c;
}

UpdateGroupCommand ReadUpdateGroup(CommandWords* words) {
  UpdateGroupCommand c = {Intern(words->Next()), Intern(words->Next())};
  if (c.group == "-") c.group = {};
  // The value, unless it is missing or "unset".
  const auto named = [&](const char* name, OverrideField field) {
    const std::optional<std::string> text = words->Named(name);
    if (text.has_value()) c.fields |= field;
    return text == "unset" ? std::nullopt : text;
  };
  if (const auto text = named("max_reserved", kOverrideMaxReserved)) {
    c.overrides.max_reserved = words->ToNumber(*text);
  }
  if (const auto text = named("rate", kOverrideMaxRate))
    c.overrides.max_rate = ReadRate(*text, words);
  if (const auto text = named("max_jobs", kOverrideMaxJobs)) {
    c.overrides.max_jobs = words->ToNumber(*text);
  }
  c.overrides.paused = named("paused", kOverridePaused) == "1";
  c.groups_max = words->Number("groups_max", kOverriddenGroupsMax);
  return c;
}

ConfigureQueueCommand ReadConfigure(CommandWords* words) {
  ConfigureQueueCommand c;
  c.queue = Intern(words->Next());
  if (words->Flag("present")) c.presence = Presence::kPresent;
  if (words->Flag("absent")) c.presence = Presence::kAbsent;
  c.push_version = words->Number("version", kAnyVersion);
  if (const auto push = words->Named("push")) c.push = Intern(*push);
  c.retimes_ttl = words->Flag("retime-ttl");
  if (const auto delay = words->OptionalDuration("delay")) {
    c.delay_change = DelayChange{.before = words->Duration("delay_was"), .after = *delay};
  }
  c.options = ReadOptions(words, &c.fields);
  return c;
}

Settings ReadSettings(CommandWords* words) {
  Settings settings;
  settings.requests_max = words->Number("requests_max", settings.requests_max);
  settings.sessions_max = words->Number("sessions_max", settings.sessions_max);
  settings.session_outcomes_max =
      words->Number("session_outcomes_max", settings.session_outcomes_max);
  settings.queues_max = words->Number("queues_max", settings.queues_max);
  settings.idle_queue_linger =
      words->OptionalDuration("linger").value_or(settings.idle_queue_linger);
  return settings;
}

// Commands that name leases, ids or nothing but a few numbers.
std::optional<CommandBody> ReadJobCommand(const std::string& verb, CommandWords* words) {
  if (verb == "reserve") return ReadReserve(words);
  if (verb == "reserve-job") return ReadReserveJob(words);
  if (verb == "delete") {
    return DeleteCommand{words->Leases(), ReadResultWords(words),
                         Intern(words->Named("by").value_or(""))};
  }
  if (verb == "delete-job") {
    DeleteJobCommand c;
    words->TakeIds(&c.jobs);
    if (words->Flag("cancel")) c.reserved = ReservedJobs::kCancel;
    c.keep_seconds = ReadKeep(words);
    for (const ResultView& result : ReadResultWords(words)) c.result = result;
    return c;
  }
  if (verb == "release") return ReadRelease(words);
  if (verb == "touch") {
    TouchCommand c;
    c.leases = words->Leases();
    c.lease = words->Duration("lease");
    c.progress = ReadProgressWords(words);
    c.new_token = words->Flag("new-token");
    return c;
  }
  if (verb == "bury") {
    BuryCommand c;
    c.leases = words->Leases();
    c.priority = words->OptionalNumber("priority");
    c.failure = ReadFailureWords(words);
    return c;
  }
  const auto holder = [words] { return words->ToHolder(words->Named("holder").value_or("none")); };
  if (verb == "abandon") return AbandonCommand{words->Leases(), words->Duration("grace"), holder()};
  if (verb == "adopt") return AdoptCommand{words->Leases(), holder(), words->Duration("run")};
  if (verb == "notify") return NotifyHolderCommand{words->Leases(), holder()};
  if (verb == "report") {
    const LeaseRefs leases = words->Leases();
    return ReportCommand{.holder = holder(), .received = {leases.begin(), leases.end()}};
  }
  if (verb == "return") return ReturnUndeliveredCommand{words->Leases()};
  for (const auto action :
       {PendingAction::kRenew, PendingAction::kRelease, PendingAction::kCancel}) {
    if (verb == kPendingVerbs[static_cast<int>(action)]) {
      return SettlePendingCommand{words->Leases(), action};
    }
  }
  return std::nullopt;
}

std::optional<CommandBody> ReadQueueCommand(const std::string& verb, CommandWords* words) {
  if (verb == "kick") return ReadKick(words);
  if (verb == "pause") return ReadPause(words);
  if (verb == "group") return ReadUpdateGroup(words);
  if (verb == "purge") {
    PurgeQueueCommand c;
    c.queue = Intern(words->Next());
    c.states = ReadStates(words);
    return c;
  }
  if (verb == "options") {
    PutQueueOptionsCommand c;
    c.queue = Intern(words->Next());
    c.options = ReadOptions(words, &c.fields);
    return c;
  }
  if (verb == "configure") return ReadConfigure(words);
  if (verb == "delete-queue") return DeleteQueueCommand{Intern(words->Next())};
  return std::nullopt;
}

// KEY:VERSION[:VALUE] ...
PutCatalogCommand ReadCatalog(CommandWords* words) {
  PutCatalogCommand c;
  while (words->HasNext()) {
    const std::vector<std::string> parts = SplitWords(words->Next(), ':');
    CatalogWrite& write = c.writes.emplace_back();
    write.key = Intern(parts.at(0));
    if (parts.at(1) != "any") write.version = words->ToNumber(parts[1]);
    if (parts.size() > 2) write.value = Intern(parts[2]);
  }
  return c;
}

std::optional<CommandBody> ReadScheduleCommand(const std::string& verb, CommandWords* words) {
  if (verb != "schedule" && verb != "delete-schedule" && verb != "tick") return std::nullopt;
  const std::string_view queue = Intern(words->Next());
  const std::string_view name = Intern(words->Next());
  if (verb == "delete-schedule") return DeleteScheduleCommand{queue, name};
  const uint64_t version = words->Number("version", 0);
  const LogTime expected = words->Time("expected");
  const LogTime next = words->Time("next");
  const LogDuration shift = words->Duration("shift");
  if (verb == "schedule") {
    const std::string_view spec = Intern(words->Named("spec").value_or(""));
    return PutScheduleCommand{queue, name, spec, next, shift, version, expected};
  }
  TickCommand tick = {queue, name, version, expected, next, shift, words->Number("missed", 0)};
  tick.tick = words->Time("tick");
  if (words->Flag("job")) tick.job = ReadSpec(words);
  return tick;
}

std::optional<CommandBody> ReadShardCommand(const std::string& verb, CommandWords* words) {
  if (verb == "close-holder") {
    const Holder holder = words->ToHolder(words->Next());
    if (words->Flag("left")) return CloseHolderCommand{holder, HolderEnd::kLeft};
    return CloseHolderCommand{holder, words->Flag("lost") ? HolderEnd::kLost : HolderEnd::kOrderly};
  }
  if (verb == "node-lost") {
    NodeLostCommand c;
    c.node = NodeId(words->ToNumber(words->Next()));
    c.incarnation = words->Number("incarnation", 0);
    return c;
  }
  if (verb == "expire") {
    return ExpireCommand{
        static_cast<uint32_t>(words->Number("max", 1000)),
        words->Flag("newest-first") ? DueOrder::kNewestFirst : DueOrder::kOldestFirst};
  }
  if (verb == "open-session") {
    OpenSessionCommand c;
    c.idle_limit = words->OptionalDuration("idle").value_or(c.idle_limit);
    return c;
  }
  if (verb == "close-session") {
    return CloseSessionCommand{SessionId(words->ToNumber(words->Next()))};
  }
  if (verb == "settings") return PutSettingsCommand{ReadSettings(words)};
  if (verb == "cluster-record") {
    PutClusterRecordCommand c;
    c.record = Intern(words->Next());
    c.version = words->Number("version", 0);
    return c;
  }
  if (verb == "raise-level") {
    RaiseLevelCommand c;
    c.level = FeatureLevel(static_cast<uint32_t>(words->ToNumber(words->Next())));
    if (const auto retry = words->Named("retry")) c.default_retry = ReadRetry(*retry, words);
    return c;
  }
  if (verb == "default-retry") return PutDefaultRetryCommand{ReadRetry(words->Next(), words)};
  if (verb == "catalog") return ReadCatalog(words);
  if (verb == "mark-state") return MarkStateCommand{};
  return std::nullopt;
}

RequestIdentity ReadIdentity(CommandWords* words) {
  RequestIdentity request;
  request.session = SessionId(words->Number("session", 0));
  request.sequence = words->Number("sequence", 0);
  request.floor = words->Number("floor", 0);
  request.digest_low = words->Number("request", 0);
  request.digest_high = words->Number("request_high", 0);
  request.slot = {.digest_high = words->Number("slot", 0),
                  .digest_low = words->Number("slot_low", 0),
                  .number = words->Number("slot_number", 0)};
  request.lifetime = words->OptionalDuration("lifetime").value_or(kRequestLifetimeMax);
  return request;
}

// These words follow the semicolon, whatever the kind of command.
template <class Body>
std::string ConditionWords(const Body& c) {
  std::string text;
  if constexpr (requires { c.rule; }) text += c.rule == LeaseRule::kLatest ? " late" : "";
  if constexpr (requires { c.rule; }) text += c.rule == LeaseRule::kIssued ? " issued" : "";
  if constexpr (requires { c.notes_start; }) text += c.notes_start ? " note-start" : "";
  if constexpr (requires { c.forgets_keys; }) text += c.forgets_keys ? " forget-keys" : "";
  if constexpr (requires { c.revision.value(); }) {
    text += WordIf(c.revision != QueueRevision(), "revision", std::to_string(c.revision.value()));
  }
  return text;
}
template <class Body>
void ReadConditionWords([[maybe_unused]] CommandWords* words, [[maybe_unused]] Body* c) {
  if constexpr (requires { c->rule; }) {
    if (words->Flag("late")) c->rule = LeaseRule::kLatest;
    if (words->Flag("issued")) c->rule = LeaseRule::kIssued;
  }
  if constexpr (requires { c->notes_start; }) c->notes_start = words->Flag("note-start");
  if constexpr (requires { c->forgets_keys; }) c->forgets_keys = words->Flag("forget-keys");
  if constexpr (requires { c->revision.value(); }) {
    c->revision = QueueRevision(words->Number("revision", 0));
  }
}

}  // namespace

std::string SpecText(const JobSpec& spec) {
  const LogDuration none;
  return WordIf(spec.priority != 0, "priority", std::to_string(spec.priority)) +
         WordIf(spec.delay != none, "delay", DurationText(spec.delay)) +
         WordIf(spec.lease != none, "lease", DurationText(spec.lease)) +
         WordIf(spec.ttl != none, "ttl", DurationText(spec.ttl)) + KeyWord(spec.dedup_key) +
         WordIf(!spec.group.empty(), "group", std::string(spec.group)) +
         WordIf(spec.dedup_window != none, "window", DurationText(spec.dedup_window)) +
         WordIf(spec.or_queue_window, "or_window", "queue") +
         WordIf(spec.dedup_scope != DedupScope::kWindow, "unique",
                DedupScopeText(spec.dedup_scope)) +
         WordIf(spec.on_repeat == OnRepeat::kReplace, "repeat", "replace") +
         KeepWord(spec.keep_seconds) +
         // Generated from queue/model/job_fields.toml (words). Do not edit.
         WordIf(spec.max_delay != LogDuration(), "max_delay", DurationText(spec.max_delay)) +
         // End of generated code.
         WordIf(spec.buried, "begins", "buried") +
         WordIf(spec.past.has_value(), "past", PastText(spec.past.value_or(JobPast()))) +
         WordIf(spec.payload_size_bytes != 0, "bytes", std::to_string(spec.payload_size_bytes)) +
         WordIf(spec.payload_digest != 0, "digest", std::to_string(spec.payload_digest)) +
         WordIf(!spec.restore_key.empty(), "restore", std::string(spec.restore_key)) +
         WordIf(spec.content_digest != 0, "content", std::to_string(spec.content_digest));
}

JobSpec ReadSpec(CommandWords* words) {
  JobSpec spec;
  spec.priority = static_cast<uint32_t>(words->Number("priority", 0));
  spec.delay = words->Duration("delay");
  spec.lease = words->Duration("lease");
  spec.ttl = words->Duration("ttl");
  spec.dedup_key = ReadKeyWord(words);
  spec.group = Intern(words->Named("group").value_or(""));
  spec.dedup_window = words->Duration("window");
  spec.or_queue_window = words->Named("or_window") == "queue";
  spec.keep_seconds = ReadKeep(words);
  // Generated from queue/model/job_fields.toml (read words). Do not edit.
  spec.max_delay = words->Duration("max_delay");
  // End of generated code.
  spec.buried = words->Named("begins") == "buried";
  if (const auto past = words->Named("past")) spec.past = ReadPast(*past, words);
  spec.payload_size_bytes = static_cast<uint32_t>(words->Number("bytes", 0));
  spec.payload_digest = words->Number("digest", 0);
  spec.restore_key = Intern(words->Named("restore").value_or(""));
  spec.content_digest = words->Number("content", 0);
  const std::optional<std::string> unique = words->Named("unique");
  if (unique == "waiting") spec.dedup_scope = DedupScope::kWaiting;
  if (unique == "naming") spec.dedup_scope = DedupScope::kNaming;
  if (unique == "done") spec.dedup_scope = DedupScope::kDone;
  if (words->Named("repeat") == "replace") spec.on_repeat = OnRepeat::kReplace;
  return spec;
}

FailureText ReadFailureWords(CommandWords* words) {
  const auto word = [words](const char* name) { return Intern(words->Named(name).value_or("")); };
  return {word("type"), word("message"), word("stack"), word("worker")};
}

std::string CommandText(const Command& command) {
  const auto text_of = [](const auto& body) {
    if constexpr (requires { Text(body); }) {
      return Text(body);
    } else {
      return TravelText(body);
    }
  };
  std::string text = std::visit(text_of, command.body);
  const RequestIdentity& request = command.request;
  std::string identity;
  if (request.has_session()) {
    identity = " session=" + std::to_string(request.session.value()) +
               " sequence=" + std::to_string(request.sequence) +
               " floor=" + std::to_string(request.floor);
  } else if (request.has_digest()) {
    identity =
        " request=" + std::to_string(request.digest_low) +
        WordIf(request.digest_high != 0, "request_high", std::to_string(request.digest_high)) +
        WordIf(request.sequence != 0, "sequence", std::to_string(request.sequence)) +
        WordIf(request.lifetime != kRequestLifetimeMax, "lifetime", DurationText(request.lifetime));
  }
  if (const RequestSlot& slot = request.slot; request.in_slot()) {
    identity += " slot=" + std::to_string(slot.digest_high) +
                WordIf(slot.digest_low != 0, "slot_low", std::to_string(slot.digest_low)) +
                " slot_number=" + std::to_string(slot.number);
  }
  identity += WordIf(!command.scope.empty(), "scope", std::string(command.scope));
  const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body);
  if (enqueue != nullptr && enqueue->existence == Existence::kRequire) identity += " existing";
  if (enqueue != nullptr && !enqueue->pending.none()) {
    identity += " pending=" + std::to_string(enqueue->pending.token.value()) +
                " timeout=" + DurationText(enqueue->pending.timeout);
  }
  if (enqueue != nullptr && enqueue->edits != JobId()) {
    identity += " edits=" + std::to_string(enqueue->edits.value());
  }
  identity += std::visit([](const auto& body) { return ConditionWords(body); }, command.body);
  identity += SwitchWords(command);
  if (identity.empty()) return text;
  return text + " ;" + identity;
}

std::optional<Command> ParseCommand(std::string_view line, std::string* error) {
  const size_t semicolon = line.find(';');
  CommandWords identity(semicolon == std::string_view::npos ? "" : line.substr(semicolon + 1));
  line = line.substr(0, semicolon);
  Command command;
  command.request = ReadIdentity(&identity);
  command.scope = Intern(identity.Named("scope").value_or(""));
  CommandWords words(line);
  const std::string verb = words.HasNext() ? words.Next() : "";
  std::optional<CommandBody> body;
  if (verb == "enqueue") {
    EnqueueCommand plain;
    const std::string queue = words.Next();
    plain.queue = Intern(queue);
    words = CommandWords("");
    const size_t end = line.find(queue, verb.size()) + queue.size();
    ReadSpecs(line.substr(end), &plain, &words);
    body = plain;
  }
  if (!body.has_value()) body = ReadJobCommand(verb, &words);
  if (!body.has_value()) body = ReadQueueCommand(verb, &words);
  if (!body.has_value()) body = ReadShardCommand(verb, &words);
  if (!body.has_value()) body = ReadScheduleCommand(verb, &words);
  if (!body.has_value()) body = ReadTravelCommand(line, &words);
  auto* const enqueue = body.has_value() ? std::get_if<EnqueueCommand>(&*body) : nullptr;
  if (enqueue != nullptr && identity.Flag("existing")) enqueue->existence = Existence::kRequire;
  if (enqueue != nullptr) {
    enqueue->pending = {LeaseToken(identity.Number("pending", 0)), identity.Duration("timeout")};
    enqueue->edits = JobId(identity.Number("edits", 0));
  }
  if (body.has_value()) {
    command.body = *body;
    std::visit([&](auto& c) { ReadConditionWords(&identity, &c); }, command.body);
    ReadSwitchWords(&identity, &command);
  }
  *error = body.has_value() ? words.Error() + identity.Error() : "no such command: " + verb;
  if (!error->empty()) return std::nullopt;
  return command;
}

}  // namespace holdfast
