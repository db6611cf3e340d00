// The parts of the command language (text.h) that command_text.cc and travel_text.cc share.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_COMMAND_WORDS_H_
#define HOLDFAST_QUEUE_TESTING_COMMAND_WORDS_H_

#include <cctype>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/testing/text.h"

namespace holdfast {

// The words of one line: positional ones in order, then name=value and bare flags.
class CommandWords {
 public:
  explicit CommandWords(std::string_view line) {
    for (std::string& word : SplitWords(line)) {
      const size_t equals = word.find('=');
      if (equals == std::string::npos) {
        positional_.push_back(std::move(word));
      } else {
        named_[word.substr(0, equals)] = word.substr(equals + 1);
      }
    }
  }
  bool HasNext() const { return next_ < positional_.size(); }
  std::string Next() {
    if (HasNext()) return positional_[next_++];
    Fail("a word is missing");
    return "";
  }
  // True if the next positional word is `flag`, which is then taken.
  bool Flag(std::string_view flag) {
    if (!HasNext() || positional_[next_] != flag) return false;
    ++next_;
    return true;
  }
  std::optional<std::string> Named(const std::string& name) {
    const auto it = named_.find(name);
    if (it == named_.end()) return std::nullopt;
    std::string value = it->second;
    named_.erase(it);
    return value;
  }
  uint64_t ToNumber(const std::string& text) {
    uint64_t value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc() || end != text.data() + text.size()) Fail("not a number: " + text);
    return value;
  }
  LogDuration ToDuration(const std::string& text) {
    const std::optional<LogDuration> duration = ParseDuration(text);
    if (!duration.has_value()) Fail("not a duration: " + text);
    return duration.value_or(LogDuration());
  }
  uint64_t Number(const std::string& name, uint64_t otherwise) {
    const std::optional<std::string> text = Named(name);
    return text.has_value() ? ToNumber(*text) : otherwise;
  }
  std::optional<uint32_t> OptionalNumber(const std::string& name) {
    const std::optional<std::string> text = Named(name);
    if (!text.has_value()) return std::nullopt;
    return static_cast<uint32_t>(ToNumber(*text));
  }
  LogDuration Duration(const std::string& name) {
    return OptionalDuration(name).value_or(LogDuration());
  }
  std::optional<LogDuration> OptionalDuration(const std::string& name) {
    const std::optional<std::string> text = Named(name);
    if (!text.has_value()) return std::nullopt;
    return ToDuration(*text);
  }
  LogTime Time(const std::string& name) {
    const std::string text = Named(name).value_or("unset");
    if (text == "unset") return LogTime();
    return text == "never" ? LogTime::Never() : kTestOrigin + ToDuration(text);
  }
  Holder ToHolder(const std::string& text) {
    if (text == "none") return Holder();
    if (text.starts_with("call")) {
      Holder call = CallHolder(ToNumber(text.substr(4, text.find('+') - 4)));
      if (text.find("+abandoned") != std::string::npos) call = call.Abandoned();
      return text.ends_with("+kept") ? call.Kept() : call;
    }
    const std::vector<std::string> parts = SplitWords(text, '/');
    if (parts.size() != 3) {
      Fail("not a holder: " + text);
      return Holder();
    }
    return {NodeId(ToNumber(parts[0])), ToNumber(parts[1]), ToNumber(parts[2])};
  }
  LeaseRefs Leases() {
    LeaseRefs leases;
    while (HasNext() && positional_[next_].find('/') != std::string::npos) {
      const std::vector<std::string> parts = SplitWords(Next(), '/');
      if (parts.size() != 2) {
        Fail("not a lease");
        return leases;
      }
      leases.push_back({JobId(ToNumber(parts[0])), LeaseToken(ToNumber(parts[1]))});
    }
    return leases;
  }
  template <class Ids>
  void TakeIds(Ids* ids) {
    while (HasNext() && isdigit(positional_[next_][0])) ids->push_back(JobId(ToNumber(Next())));
  }
  void Fail(const std::string& why) {
    if (error_.empty()) error_ = why;
  }
  // Empty if all was well and every word was taken.
  std::string Error() {
    if (HasNext()) Fail("what is " + positional_[next_] + "?");
    if (!named_.empty()) Fail("what is " + named_.begin()->first + "?");
    return error_;
  }

 private:
  std::vector<std::string> positional_;
  std::map<std::string, std::string> named_;
  size_t next_ = 0;
  std::string error_;
};

// " NAME=VALUE", or nothing.
inline std::string WordIf(bool given, const char* name, const std::string& value) {
  return given ? std::string(" ") + name + "=" + value : "";
}

std::string SpecText(const JobSpec& spec);
JobSpec ReadSpec(CommandWords* words);
FailureText ReadFailureWords(CommandWords* words);

// Calls `use(word, flag)` for each of the body's flags of level 10.
template <class Body, class Use>
void WithSwitch([[maybe_unused]] Body& c, [[maybe_unused]] Use use) {
  if constexpr (requires { c.accepts_lapsed; }) use("lapsed", c.accepts_lapsed);
  if constexpr (requires { c.defers_letters; }) use("defer-letters", c.defers_letters);
  if constexpr (requires { c.has_arrived; }) use("arrived", c.has_arrived);
  if constexpr (requires { c.or_lease; }) use("or-lease", c.or_lease);
  if constexpr (requires { c.only_own; }) use("only-own", c.only_own);
  if constexpr (requires { c.backs_off; }) use("back-off", c.backs_off);
  if constexpr (requires { c.is_exhausted; }) use("exhausted", c.is_exhausted);
  if constexpr (requires { c.skips_doubles; }) use("skip-doubles", c.skips_doubles);
  if constexpr (requires { c.ends_only_holds; }) use("only-holds", c.ends_only_holds);
  if constexpr (requires { c.awaits_leases; }) use("await-leases", c.awaits_leases);
  if constexpr (requires { c.extends_ttl; }) use("extend-ttl", c.extends_ttl);
  if constexpr (requires { c.keeps_order; }) use("keep-order", c.keeps_order);
  if constexpr (requires { c.rejects_missing; }) use("reject-missing", c.rejects_missing);
  if constexpr (requires { c.rejects_waiting; }) use("reject-waiting", c.rejects_waiting);
}

// The words of feature level 10 after the semicolon: a command's switch, and an enqueue's guards.
std::string SwitchWords(const Command& command);
void ReadSwitchWords(CommandWords* words, Command* command);
// A guard's name, or the number of another cause.
std::string GuardText(WarningCause cause);

// REQUIRES: the command has a batch.
std::string TravelText(const EnqueueCommand& c);
std::string TravelText(const CompleteCommand& c);
std::string TravelText(const SettlePushCommand& c);
std::string TravelText(const MoveCommand& c);
std::string TravelText(const DeliverCommand& c);
std::string TravelText(const AcknowledgeCommand& c);
std::string TravelText(const DiscardCommand& c);
std::string TravelText(const PutOutboxCommand& c);
std::string TravelText(const CancelBatchCommand& c);
std::string TravelText(const FinishBatchCommand& c);
std::string TravelText(const CancelChildrenCommand& c);
std::string TravelText(const SendCommand& c);
std::string TravelText(const KickJobsCommand& c);
// Reads any of those from a whole line; nullopt for another verb. Replaces `words`, which then has
// the error, if any.
std::optional<CommandBody> ReadTravelCommand(std::string_view line, CommandWords* words);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_COMMAND_WORDS_H_
