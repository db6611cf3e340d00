// The command language for the outbox, follow-ups, children and batches. A comma begins each job of
// a command.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/workflow.h"
#include "queue/testing/command_words.h"
#include "queue/testing/history_text.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

constexpr std::array kPushStepWords = {"note", "await", "retry", "give-up", "done", "discard"};

constexpr std::array kRoleWords = {"", "child", "waiting-child", "cancel"};
constexpr std::array kCompleteModeWords = {"", "fail", "bury", "suspend", "continue"};

// The first of `flags` is the default, and is not written.
template <class Enum, class Flags>
std::string FlagWord(const Flags& flags, Enum value) {
  return value == Enum() ? "" : std::string(" ") + flags.at(static_cast<size_t>(value));
}
template <class Enum, class Flags>
void ReadFlagWord(const Flags& flags, CommandWords* words, Enum* value) {
  for (size_t i = 1; i < flags.size(); ++i) {
    if (words->Flag(flags.at(i))) *value = static_cast<Enum>(i);
  }
}

std::string WaitWords(const std::optional<SuspensionWait>& wait) {
  if (!wait.has_value()) return "";
  return " open=" + std::to_string(wait->open_children) +
         WordIf(wait->resent != 0, "resent", std::to_string(wait->resent)) +
         WordIf(wait->wake_after != 0, "wake_after", std::to_string(wait->wake_after)) +
         WordIf(wait->wake_at != LogTime(), "wake_at", TimeText(wait->wake_at)) +
         WordIf(wait->wake_in.has_value(), "wake_in",
                DurationText(wait->wake_in.value_or(LogDuration())));
}
std::optional<SuspensionWait> ReadWaitWords(CommandWords* words) {
  const std::optional<uint32_t> open = words->OptionalNumber("open");
  if (!open.has_value()) return std::nullopt;
  return SuspensionWait{*open, words->OptionalNumber("resent").value_or(0),
                        words->OptionalNumber("wake_after").value_or(0), words->Time("wake_at"),
                        words->OptionalDuration("wake_in")};
}

// A step that begins with a StepKind has `^` and a letter for it: ^A is kValue.
std::string StepWord(std::string_view step) {
  if (step.empty() || KindOfStep(step) > kLastStepKind) return std::string(step);
  return std::string{'^', static_cast<char>('@' + step[0])}.append(step.substr(1));
}
std::string_view StepOfWord(const std::string& word) {
  if (word.size() < 2 || word[0] != '^') return Intern(word);
  return Intern(std::string(1, static_cast<char>(word[1] - '@')).append(word, 2));
}

// STEP/STEP*TIMES/...
std::string StepWords(const std::vector<std::string_view>& steps) {
  std::string text;
  for (size_t first = 0, end = 0; first < steps.size(); first = end) {
    while (end < steps.size() && steps[end] == steps[first]) ++end;
    text += (first == 0 ? " steps=" : "/") + StepWord(steps[first]);
    if (end > first + 1) text += "*" + std::to_string(end - first);
  }
  return text;
}
std::vector<std::string_view> ReadStepWords(CommandWords* words) {
  std::vector<std::string_view> steps;
  for (const std::string& text : SplitWords(words->Named("steps").value_or(""), '/')) {
    std::vector<std::string> parts = SplitWords(text, '*');
    parts.resize(2, "1");
    steps.insert(steps.end(), words->ToNumber(parts[1]), StepOfWord(parts[0]));
  }
  return steps;
}

std::string AddressedWords(const AddressedJob& job) {
  return " , " + std::string(job.queue) + FlagWord(kRoleWords, job.role) +
         (job.joins_batch ? " joins" : "") + SpecText(job.spec) +
         WordIf(!job.bytes.empty(), "entry_bytes", std::to_string(job.bytes.size())) +
         WordIf(job.digest != 0, "entry_digest", std::to_string(job.digest));
}

std::string FollowUpWords(const std::vector<AddressedJob>& jobs) {
  std::string text;
  for (const AddressedJob& job : jobs) text += AddressedWords(job);
  return text;
}

AddressedJob ReadAddressedJob(CommandWords* words) {
  AddressedJob job;
  job.queue = Intern(words->Next());
  ReadFlagWord(kRoleWords, words, &job.role);
  job.joins_batch = words->Flag("joins");
  job.spec = ReadSpec(words);
  job.bytes = Intern(std::string(words->Number("entry_bytes", 0), 'x'));
  job.digest = words->Number("entry_digest", 0);
  return job;
}

OutboxEntryRef ReadOutboxEntryRef(CommandWords* words) {
  return {JobId(words->Number("entry", 0)), words->Time("departure")};
}

std::string OutboxEntryWords(const OutboxEntryRef& entry) {
  return " entry=" + std::to_string(entry.job.value()) + " departure=" + TimeText(entry.departure);
}

// Of a failure record, only the number and the size of the text are written.
Arrival ReadArrival(CommandWords* words) {
  Arrival arrival = {.entry = ReadOutboxEntryRef(words)};
  arrival.parent = JobId(words->Number("parent", 0));
  if (arrival.parent != JobId()) {
    arrival.step = Intern(words->Named("step").value_or(""));
    arrival.kept_bytes = words->OptionalNumber("kept");
    return arrival;
  }
  for (const std::string_view step : ReadStepWords(words))
    arrival.inherited.push_back({.step = std::string(step)});
  arrival.job = ReadAddressedJob(words);
  arrival.depth = words->OptionalNumber("depth").value_or(0);
  arrival.batch = BatchId(words->Number("batch", 0));
  arrival.is_letter = words->Flag("letter");
  arrival.awaits_descendants = words->Flag("awaits");
  arrival.is_retry = words->Flag("retry");
  if (words->Flag("existing")) arrival.existence = Existence::kRequire;
  for (const std::string& text : SplitWords(words->Named("failures").value_or(""), '/')) {
    std::vector<std::string> parts = SplitWords(text, ':');
    parts.resize(2, "0");
    FailureRecord& record = arrival.failures.emplace_back();
    record.number = static_cast<uint32_t>(words->ToNumber(parts[0]));
    record.SetText({.message = Intern(std::string(words->ToNumber(parts[1]), 'x'))});
  }
  return arrival;
}

AcknowledgeCommand::Receipt ReadReceipt(CommandWords* words) {
  const OutboxEntryRef entry = ReadOutboxEntryRef(words);
  const std::string word = words->Next();
  for (int i = 0; i <= static_cast<int>(OutcomeCode::kGroupFull); ++i) {
    const auto code = static_cast<OutcomeCode>(i);
    if (word == CodeText(code)) return {entry, code};
  }
  words->Fail("not a code: " + word);
  return {entry};
}

// Reads what follows each comma of the line, N times if it ends in "xN".
template <class Items, class Read>
Items ReadAfterCommas(std::string_view line, const Read& read, CommandWords* errors) {
  Items items;
  const std::vector<std::string> parts = SplitWords(line, ',');
  for (size_t i = 1; i < parts.size(); ++i) {
    CommandWords words(parts[i]);
    const auto item = read(&words);
    const uint64_t times = words.HasNext() ? words.ToNumber(words.Next().substr(1)) : 1;
    items.insert(items.end(), times, item);
    if (const std::string error = words.Error(); !error.empty()) errors->Fail(error);
  }
  return items;
}

std::vector<AddressedJob> ReadFollowUps(std::string_view line, CommandWords* errors) {
  return ReadAfterCommas<std::vector<AddressedJob>>(line, ReadAddressedJob, errors);
}

EnqueueCommand ReadBatchEnqueue(std::string_view line, CommandWords* words) {
  EnqueueCommand c;
  c.queue = Intern(words->Next());
  BatchChange& batch = c.batch.emplace();
  batch.name = Intern(words->Next());
  batch.strict = words->Flag("strict");
  batch.close = words->Flag("close");
  batch.on_success = Intern(words->Named("on_success").value_or(""));
  batch.on_end = Intern(words->Named("on_end").value_or(""));
  batch.keep = words->Duration("keep");
  c.jobs = ReadAfterCommas<decltype(c.jobs)>(line, ReadSpec, words);
  return c;
}

CompleteCommand ReadComplete(std::string_view line, CommandWords* words) {
  CompleteCommand c;
  const LeaseRefs leases = words->Leases();
  if (leases.size() != 1) words->Fail("complete takes one lease");
  if (!leases.empty()) c.held = leases.front();
  ReadFlagWord(kCompleteModeWords, words, &c.mode);
  c.steps = ReadStepWords(words);
  c.wait = ReadWaitWords(words);
  c.progress = ReadProgressWords(words);
  c.unread = words->OptionalNumber("unread");
  c.seen_steps = words->OptionalNumber("seen").value_or(0);
  c.delay = words->OptionalDuration("delay");
  c.failure = ReadFailureWords(words);
  for (const ResultView& result : ReadResultWords(words)) c.result = result;
  c.worker = Intern(words->Named("by").value_or(""));
  c.follow_ups = ReadFollowUps(line, words);
  return c;
}

SettlePushCommand ReadSettlePush(std::string_view line, CommandWords* words) {
  SettlePushCommand c;
  const LeaseRefs leases = words->Leases();
  if (leases.empty() || leases.size() > 2) words->Fail("push takes one or two leases");
  if (leases.size() == 2) c.next = leases.back();
  if (!leases.empty()) c.held = leases.front();
  const std::string word = words->Next();
  const auto* const step = std::ranges::find(kPushStepWords, word);
  if (step == kPushStepWords.end()) words->Fail("not a step: " + word);
  c.step = static_cast<PushStep>(step - kPushStepWords.begin());
  c.revision = words->OptionalNumber("revision").value_or(0);
  c.is_unsent = words->OptionalNumber("unsent").value_or(0) != 0;
  c.delay = words->Duration("delay");
  c.statuses = Intern(words->Named("statuses").value_or(""));
  c.failure = ReadFailureWords(words);
  for (const ResultView& result : ReadResultWords(words)) c.result = result;
  c.target = Intern(words->Named("target").value_or(""));
  c.follow_ups = ReadFollowUps(line, words);
  return c;
}

MoveCommand ReadMove(CommandWords* words) {
  MoveCommand c;
  c.queue = Intern(words->Next());
  for (int state = 0; state < kJobStates; ++state) {
    if (words->Flag(StateText(static_cast<JobState>(state))))
      c.state = static_cast<JobState>(state);
  }
  c.as_letters = words->Flag("letters");
  c.renews = words->Flag("renew");
  if (words->Flag("existing")) c.existence = Existence::kRequire;
  while (words->HasNext()) {
    std::vector<std::string> parts = SplitWords(words->Next(), ':');
    parts.resize(4);
    const auto revision = static_cast<uint32_t>(parts[3].empty() ? 0 : words->ToNumber(parts[3]));
    c.moves.push_back(
        {JobId(words->ToNumber(parts[0])), Intern(parts[1]), Intern(parts[2]), revision});
  }
  return c;
}

DiscardCommand ReadDiscard(CommandWords* words) {
  DiscardCommand c = {.queue = Intern(words->Next()), .target = Intern(words->Next())};
  words->TakeIds(&c.jobs);
  return c;
}

ShardId ReadShardId(const std::string& name, CommandWords* words) {
  return ShardId(static_cast<uint32_t>(words->Number(name, 0)));
}

}  // namespace

std::string TravelText(const EnqueueCommand& c) {
  const BatchChange batch = c.batch.value_or(BatchChange());
  std::string text =
      "batch " + std::string(c.queue) + " " + std::string(batch.name) +
      (batch.strict ? " strict" : "") + (batch.close ? " close" : "") +
      WordIf(!batch.on_success.empty(), "on_success", std::string(batch.on_success)) +
      WordIf(!batch.on_end.empty(), "on_end", std::string(batch.on_end)) +
      WordIf(batch.keep != LogDuration(), "keep", DurationText(batch.keep));
  for (const JobSpec& spec : c.jobs) text += " ," + SpecText(spec) + " x1";
  return text;
}

std::string TravelText(const CompleteCommand& c) {
  return "complete " + std::to_string(c.held.job.value()) + "/" +
         std::to_string(c.held.token.value()) + FlagWord(kCompleteModeWords, c.mode) +
         StepWords(c.steps) + WordIf(c.seen_steps != 0, "seen", std::to_string(c.seen_steps)) +
         WordIf(c.unread.has_value(), "unread", std::to_string(c.unread.value_or(0))) +
         WaitWords(c.wait) + ProgressWords(c.progress) +
         WordIf(c.delay.has_value(), "delay", DurationText(c.delay.value_or(LogDuration()))) +
         (c.result == ResultView() ? "" : ResultWords({c.result})) +
         WordIf(!c.worker.empty(), "by", std::string(c.worker)) + FailureWords(c.failure) +
         FollowUpWords(c.follow_ups);
}

std::string TravelText(const SettlePushCommand& c) {
  const auto word = [](const LeaseRef& lease) {
    return std::to_string(lease.job.value()) + "/" + std::to_string(lease.token.value()) + " ";
  };
  return "push " + word(c.held) + (c.next.job == JobId() ? "" : word(c.next)) +
         kPushStepWords.at(static_cast<size_t>(c.step)) +
         WordIf(c.revision != 0, "revision", std::to_string(c.revision)) +
         WordIf(c.is_unsent, "unsent", "1") +
         WordIf(c.delay != LogDuration(), "delay", DurationText(c.delay)) +
         WordIf(!c.statuses.empty(), "statuses", std::string(c.statuses)) +
         (c.result == ResultView() ? "" : ResultWords({c.result})) +
         WordIf(!c.target.empty(), "target", std::string(c.target)) + FailureWords(c.failure) +
         FollowUpWords(c.follow_ups);
}

std::string TravelText(const MoveCommand& c) {
  std::string text = "move " + std::string(c.queue) + " " + StateText(c.state) +
                     (c.as_letters ? " letters" : "") + (c.renews ? " renew" : "") +
                     (c.existence == Existence::kRequire ? " existing" : "");
  for (const MoveCommand::Move& move : c.moves) {
    text += " " + std::to_string(move.job.value()) + ":" + std::string(move.target);
    if (move.statuses.empty() && move.revision == 0) continue;
    text += ":" + std::string(move.statuses) + ":" + std::to_string(move.revision);
  }
  return text;
}

std::string TravelText(const DeliverCommand& c) {
  std::string text = "deliver from=" + std::to_string(c.from.value()) +
                     " to=" + std::to_string(c.to.value()) +
                     " transfer=" + std::to_string(c.transfer);
  for (const Arrival& arrival : c.arrivals) {
    if (arrival.parent != JobId()) {
      text += " , parent=" + std::to_string(arrival.parent.value()) +
              " step=" + std::string(arrival.step) +
              WordIf(arrival.kept_bytes.has_value(), "kept",
                     std::to_string(arrival.kept_bytes.value_or(0))) +
              OutboxEntryWords(arrival.entry);
      continue;
    }
    std::vector<std::string_view> inherited(arrival.inherited.size());
    std::ranges::transform(arrival.inherited, inherited.begin(), &StepRow::step);
    text += AddressedWords(arrival.job) + StepWords(inherited) + OutboxEntryWords(arrival.entry) +
            WordIf(arrival.depth != 0, "depth", std::to_string(arrival.depth)) +
            WordIf(arrival.batch != BatchId(), "batch", std::to_string(arrival.batch.value())) +
            (arrival.awaits_descendants ? " awaits" : "") + (arrival.is_letter ? " letter" : "") +
            (arrival.is_retry ? " retry" : "") +
            (arrival.existence == Existence::kRequire ? " existing" : "");
    const char* before = " failures=";
    for (const FailureRecord& record : arrival.failures) {
      text += before + std::to_string(record.number) + ":" + std::to_string(record.text().bytes());
      before = "/";
    }
  }
  return text;
}

std::string TravelText(const AcknowledgeCommand& c) {
  std::string text = "acknowledge to=" + std::to_string(c.to.value()) +
                     " transfer=" + std::to_string(c.transfer) +
                     WordIf(c.answered != c.transfer, "answered", std::to_string(c.answered));
  for (const AcknowledgeCommand::Receipt& receipt : c.receipts) {
    text += std::string(" , ") + CodeText(receipt.code) + OutboxEntryWords(receipt.entry);
  }
  return text;
}

std::string TravelText(const DiscardCommand& c) {
  std::string text = "discard " + std::string(c.queue) + " " + std::string(c.target);
  for (const JobId id : c.jobs) text += " " + std::to_string(id.value());
  return text;
}

std::string TravelText(const PutOutboxCommand& c) {
  return "outbox" +
         WordIf(c.pause.has_value(), "pause", DurationText(c.pause.value_or(LogDuration()))) +
         WordIf(c.jobs_max != 0, "jobs_max", std::to_string(c.jobs_max)) +
         WordIf(c.bytes_max != 0, "bytes_max", std::to_string(c.bytes_max));
}

std::string TravelText(const CancelBatchCommand& c) {
  return "cancel-batch " + std::string(c.queue) + " " + std::string(c.name);
}

std::string TravelText(const FinishBatchCommand& c) {
  return "finish-batch " + std::to_string(c.batch.value()) + FollowUpWords(c.follow_ups);
}

std::string TravelText(const CancelChildrenCommand& c) {
  std::string text = "cancel-children";
  for (const JobId id : c.parents) text += " " + std::to_string(id.value());
  const char* lead = " waits=";
  for (const auto& [parent, seen, open] : c.waits) {
    text += std::exchange(lead, "/") + std::to_string(parent.value()) + ":" + std::to_string(seen) +
            ":" + std::to_string(open);
  }
  return text + FollowUpWords(c.follow_ups);
}

std::string TravelText(const SendCommand& c) {
  const std::string to = c.job == JobId()
                             ? "queue=" + std::string(c.queue) + " key=" + std::string(c.key)
                             : "job=" + std::to_string(c.job.value());
  return "send " + to + " step=" + StepWord(c.step) + FollowUpWords(c.follow_ups);
}

std::string TravelText(const KickJobsCommand& c) {
  std::string text = "kick-job";
  for (const JobId id : c.jobs) text += " " + std::to_string(id.value());
  if (c.steps.empty()) return text;
  return text + StepWords(c.steps) + " token=" + std::to_string(c.token.value());
}

std::optional<CommandBody> ReadTravelCommand(std::string_view line, CommandWords* words) {
  *words = CommandWords(line.substr(0, line.find(',')));
  if (words->Flag("batch")) return ReadBatchEnqueue(line, words);
  if (words->Flag("complete")) return ReadComplete(line, words);
  if (words->Flag("push")) return ReadSettlePush(line, words);
  if (words->Flag("move")) return ReadMove(words);
  if (words->Flag("deliver")) {
    return DeliverCommand{ReadShardId("from", words), ReadShardId("to", words),
                          words->Number("transfer", 0),
                          ReadAfterCommas<std::vector<Arrival>>(line, ReadArrival, words)};
  }
  if (words->Flag("acknowledge")) {
    const uint64_t transfer = words->Number("transfer", 0);
    return AcknowledgeCommand{
        ReadShardId("to", words), transfer, words->Number("answered", transfer),
        ReadAfterCommas<std::vector<AcknowledgeCommand::Receipt>>(line, ReadReceipt, words)};
  }
  if (words->Flag("discard")) return ReadDiscard(words);
  if (words->Flag("outbox")) {
    return PutOutboxCommand{words->OptionalDuration("pause"), words->Number("jobs_max", 0),
                            words->Number("bytes_max", 0)};
  }
  if (words->Flag("cancel-batch")) {
    return CancelBatchCommand{Intern(words->Next()), Intern(words->Next())};
  }
  if (words->Flag("finish-batch")) {
    return FinishBatchCommand{BatchId(words->ToNumber(words->Next())), ReadFollowUps(line, words)};
  }
  if (words->Flag("send")) {
    return SendCommand{JobId(words->Number("job", 0)), Intern(words->Named("queue").value_or("")),
                       Intern(words->Named("key").value_or("")),
                       StepOfWord(words->Named("step").value_or("")), ReadFollowUps(line, words)};
  }
  if (words->Flag("kick-job")) {
    KickJobsCommand c = {{}, ReadStepWords(words), LeaseToken(words->Number("token", 0))};
    words->TakeIds(&c.jobs);
    return c;
  }
  if (words->Flag("cancel-children")) {
    CancelChildrenCommand c = {.follow_ups = ReadFollowUps(line, words)};
    for (const std::string& wait : SplitWords(words->Named("waits").value_or(""), '/')) {
      std::vector<std::string> parts = SplitWords(wait, ':');
      parts.resize(3, "0");
      c.waits.push_back({JobId(words->ToNumber(parts[0])),
                         static_cast<uint32_t>(words->ToNumber(parts[1])),
                         static_cast<uint32_t>(words->ToNumber(parts[2]))});
    }
    words->TakeIds(&c.parents);
    return c;
  }
  return std::nullopt;
}

}  // namespace holdfast
