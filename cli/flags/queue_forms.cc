#include "cli/flags/queue_forms.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/values.h"

namespace holdfast {
namespace {

constexpr char kQueueWordName[] = "queue-name";

// The command that does the same for the other kind of subject. Its argument follows.
struct CommandCounterpart {
  const char* typed;
  const char* meant;
};
constexpr CommandCounterpart kCounterpartsForJobs[] = {
    {"kick", "jobs kick"},
    {"peek", "peek --id"},
    {"jobs list", "jobs show"},
    {"jobs retry", "jobs kick"},
    {"jobs move", "jobs move --queue QUEUE --to TARGET --id"}};
constexpr CommandCounterpart kCounterpartsForQueues[] = {
    {"jobs kick", "kick"}, {"jobs show", "jobs list"}, {"jobs delete", "jobs delete --queue"}};

// nullptr: the command line names none.
CLI::App* InnermostTypedCommand(const CLI::App& app) {
  CLI::App* command = nullptr;
  for (std::vector<CLI::App*> typed = app.get_subcommands(); !typed.empty();
       typed = command->get_subcommands()) {
    command = typed.back();
  }
  return command;
}

// CLI11 also reads forms such as 0x10 as numbers.
bool CouldBeJobId(const std::string& word) {
  uint64_t number = 0;
  return std::ranges::all_of(word, absl::ascii_isdigit) || CLI::detail::lexical_cast(word, number);
}

// Moves the words of a parsed command line to the options that the command has declared.
class QueueFormMatcher {
 public:
  QueueFormMatcher(const CLI::App* app, CLI::App* command)
      : app_(app),
        command_(command),
        name_(TypedCommandName(*app)),
        own_flag_(command->get_option_no_throw("--queue")) {
    for (CLI::Option* const option : command->get_options()) {
      if (option->get_positional()) arguments_.push_back(option);
    }
  }

  // `flagged`: the values of each --queue that the command has not taken itself.
  absl::Status Match(const std::vector<std::string>& flagged) {
    const std::string first = arguments_.empty() ? "" : arguments_[0]->get_name(true);
    if (own_flag_ != nullptr) {
      for (const std::string& queue : flagged) own_flag_->add_result(queue);
    } else if (!flagged.empty()) {
      return first == "queue" ? FillQueueArgument(flagged) : RejectFlag(flagged.front());
    }
    if (first.empty() || arguments_[0]->count() != 1) return absl::OkStatus();
    const std::string word = arguments_[0]->results().front();
    if (first == kQueueWordName) return TakeQueueWord(word);
    if (word.empty()) return absl::OkStatus();
    const bool has_keys = command_->get_option_no_throw("--dedup-key") != nullptr;
    if (has_keys && (first == "id" || first == "job" || first == "subject")) {
      return TakeQueueInPlaceOfId(word);
    }
    if (name_ == "jobs kick" && !CouldBeJobId(word)) return RejectAsId(word);
    if (name_ == "kick" && CouldBeJobId(word) && !ExtraWord().empty()) {
      return absl::InvalidArgumentError("kick takes one queue. For jobs: holdfast jobs kick ID...");
    }
    return absl::OkStatus();
  }

 private:
  // The first word that no argument has taken, unless it is a flag.
  std::string ExtraWord() const {
    const std::vector<std::string> extra = app_->remaining();
    return extra.empty() || extra.front().starts_with('-') ? "" : extra.front();
  }

  bool HasAnyOf(std::initializer_list<const char*> flags) const {
    return std::ranges::any_of(flags, [this](const char* flag) {
      const CLI::Option* const option = command_->get_option_no_throw(flag);
      return option != nullptr && !option->empty();
    });
  }

  // Such as "holdfast batch show QUEUE NAME".
  std::string Form() const {
    std::string form = "holdfast " + name_;
    for (const CLI::Option* const argument : arguments_) {
      absl::StrAppend(&form, " ", absl::AsciiStrToUpper(argument->get_name(true)),
                      argument->get_expected_max() > 1 ? "..." : "");
    }
    return form;
  }

  // Empty: there is no such command.
  std::string HintAtQueueCommand(const std::string& queue) const {
    for (const CommandCounterpart& row : kCounterpartsForQueues) {
      if (name_ != row.typed) continue;
      return absl::StrCat("For the ", name_ == "jobs delete" ? "buried " : "",
                          "jobs of a queue: holdfast ", row.meant, " ", ShellWord(queue));
    }
    return "";
  }

  absl::Status RejectFlag(const std::string& queue) const {
    const std::string hint = HintAtQueueCommand(queue);
    return absl::InvalidArgumentError(
        absl::StrCat(name_, " takes no --queue. ", hint.empty() ? "Its form is: " + Form() : hint));
  }

  absl::Status RejectAsId(const std::string& word) const {
    std::string hint = HintAtQueueCommand(word);
    if (ParseLease(word).ok()) {
      hint = "In a lease, the id stands before the colon";
    } else if (hint.empty()) {
      hint = absl::StrCat("To name a job by its key: holdfast ", name_, " --queue ",
                          ShellWord(word), " --dedup-key KEY");
    }
    return absl::InvalidArgumentError(
        absl::StrCat("'", Printable(word), "' is not a job's id. ", hint));
  }

  absl::Status RejectAsAmbiguous(const std::string& number) const {
    const std::string hint = HintAtJobCommand(*app_, number);
    return absl::InvalidArgumentError(
        absl::StrCat(Printable(number), " could be a job or a queue. For the queue, write --queue ",
                     ShellWord(number), hint.empty() ? "" : ". ", hint));
  }

  absl::Status RejectSecondQueue() const {
    return absl::InvalidArgumentError(
        absl::StrCat(name_, " takes one queue, either as an argument or with --queue"));
  }

  absl::Status FillQueueArgument(const std::vector<std::string>& flagged) {
    if (arguments_[0]->get_expected_max() > 1) {
      // The order of the queues may matter, and CLI11 does not keep it across the two forms.
      if (!arguments_[0]->empty()) {
        return absl::InvalidArgumentError(
            "give all queues as arguments, or each one with its own --queue");
      }
      for (const std::string& queue : flagged) arguments_[0]->add_result(queue);
      return absl::OkStatus();
    }
    std::vector<std::string> words = flagged;
    for (const CLI::Option* const argument : arguments_) {
      words.insert(words.end(), argument->results().begin(), argument->results().end());
    }
    if (flagged.size() > 1 || words.size() > arguments_.size()) return RejectSecondQueue();
    for (size_t i = 0; i < words.size(); ++i) {
      arguments_[i]->clear();
      arguments_[i]->add_result(words[i]);
    }
    return absl::OkStatus();
  }

  absl::Status TakeQueueWord(const std::string& word) {
    if (arguments_.size() > 1 && arguments_[1]->empty()) {
      arguments_[0]->clear();
      arguments_[1]->add_result(word);
      return absl::OkStatus();
    }
    if (!own_flag_->empty()) return RejectSecondQueue();
    if (!HintAtJobCommand(*app_, word).empty()) return RejectAsAmbiguous(word);
    if (name_ == "jobs move" && !ExtraWord().empty() && !HasAnyOf({"--to", "--to-origin"})) {
      return absl::InvalidArgumentError(absl::StrCat("the target needs --to: holdfast jobs move ",
                                                     ShellWord(word), " --to ",
                                                     ShellWord(ExtraWord())));
    }
    own_flag_->add_result(word);
    return absl::OkStatus();
  }

  absl::Status TakeQueueInPlaceOfId(const std::string& word) {
    // None of these works with an id. Without them, a damaged id must not select a queue's jobs.
    const bool needs_queue =
        HasAnyOf({"--dedup-key", "--parent"}) ||
        (name_ == "jobs delete" &&
         HasAnyOf({"--state", "--match", "--group", "--batch", "--id", "--bound", "--dry-run"}));
    if (CouldBeJobId(word)) {
      return needs_queue && own_flag_->empty() ? RejectAsAmbiguous(word) : absl::OkStatus();
    }
    if (!needs_queue) return name_ == "why" ? absl::OkStatus() : RejectAsId(word);
    if (!own_flag_->empty()) return RejectSecondQueue();
    arguments_[0]->clear();
    own_flag_->add_result(word);
    return absl::OkStatus();
  }

  const CLI::App* const app_;
  CLI::App* const command_;
  const std::string name_;
  CLI::Option* const own_flag_;  // nullptr: the command has no --queue
  std::vector<CLI::Option*> arguments_;
};

}  // namespace

// CLI11 2.4 refuses an argument and a flag with the same name in one command, so the flag is the
// root's. Its callback runs after all words are read, and before any command's options are checked.
void AddQueueForms(CLI::App* app, const CliContext* context) {
  const auto match = [app, context](const CLI::results_t& values) {
    CLI::App* const command = InnermostTypedCommand(*app);
    if (command == nullptr || command->get_require_subcommand_min() > 0) return true;
    // A forced callback gets an empty value if the flag is absent.
    const bool is_given = std::ranges::count(app->parse_order(), app->get_option("--queue")) > 0;
    const absl::Status status =
        QueueFormMatcher(app, command).Match(is_given ? values : CLI::results_t());
    if (status.ok()) return true;
    throw CLI::ValidationError(context->Pastable(std::string(status.message())));
  };
  // It is no global flag, so it exists only while a command with arguments is parsed.
  app->preparse_callback([app, match](size_t words) {
    if (words < 2) return;
    app->add_option("--queue", CLI::callback_t(match))
        ->type_name("value of --queue")
        ->take_all()
        ->force_callback()
        ->group("");
  });
}

void AddQueueWord(CLI::App* command) {
  command->add_option(kQueueWordName, "The same as --queue")->type_name("TEXT");
}

std::string TypedCommandName(const CLI::App& app) {
  std::string name;
  for (const CLI::App* command = InnermostTypedCommand(app); command != nullptr && command != &app;
       command = command->get_parent()) {
    name = absl::StrCat(command->get_name(), name.empty() ? "" : " ", name);
  }
  return name;
}

std::vector<std::string> TypedValuesOf(const CLI::App& app, const std::vector<std::string>& names) {
  std::vector<std::string> values;
  const CLI::App* const command = InnermostTypedCommand(app);
  if (command == nullptr) return values;
  for (const std::string& name : names) {
    const CLI::Option* const option = command->get_option_no_throw(name);
    if (option == nullptr) continue;
    for (const std::string& value : option->results()) {
      if (!value.empty() && std::ranges::count(values, value) == 0) values.push_back(value);
    }
  }
  return values;
}

std::string HintAtJobCommand(const CLI::App& app, const std::string& word) {
  if (word.empty() || !CouldBeJobId(word)) return "";
  const std::string name = TypedCommandName(app);
  for (const CommandCounterpart& row : kCounterpartsForJobs) {
    if (name != row.typed) continue;
    return absl::StrCat("For the job with this id: holdfast ", row.meant, " ", ShellWord(word));
  }
  return "";
}

}  // namespace holdfast
