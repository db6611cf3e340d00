#include "cli/push/push_flags.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "base/utf8.h"
#include "base/warnings/warning_table.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/terminal.h"
#include "cli/flags/values.h"
#include "cli/push/push_requests.h"
#include "cli/push/subscriber_flags.h"
#include "client/duration.h"
#include "server/engine/codec/unmatched_label.h"
#include "server/services/push/settings/push_secret.h"

namespace holdfast {
namespace {

// The subscriber among `stored` that `wanted` continues, or nullptr. It has the same target, and
// if possible the same name, or else one that is not among the `given` names.
const push::v1::Subscriber* FindContinuedSubscriber(const push::v1::Subscriber& wanted,
                                                    const push::v1::PushSettings& stored,
                                                    const std::set<std::string>& given) {
  const push::v1::Subscriber* found = nullptr;
  for (const push::v1::Subscriber& old : stored.subscribers()) {
    if (old.url() != wanted.url() || old.queue() != wanted.queue()) continue;
    if (old.name() == wanted.name()) return &old;
    if (found == nullptr || !given.contains(old.name())) found = &old;
  }
  return found;
}

std::string RemovedSubscriberLabels(const push::v1::PushSettings& before,
                                    const push::v1::PushSettings& after) {
  std::string labels;
  for (const push::v1::Subscriber& old : before.subscribers()) {
    const auto continues = [&old](const push::v1::Subscriber& each) {
      return each.queue() == old.queue() && (each.url() == old.url() || each.name() == old.name());
    };
    if (std::any_of(after.subscribers().begin(), after.subscribers().end(), continues)) continue;
    absl::StrAppend(&labels, labels.empty() ? "" : ", ", ShownUrl(old.name(), UrlForm::kLabel));
  }
  return labels;
}

bool HasOtherHeaders(push::v1::Subscriber subscriber, const std::vector<PushHeaderFlag>& named) {
  for (const PushHeaderFlag& header : named) SetSubscriberHeader({header.first, ""}, &subscriber);
  return !subscriber.headers().empty();
}

// Names the command that gives the unmatched jobs of a former work queue back to its workers.
// Empty if there can be none.
std::string UnmatchedJobsHint(const std::string& name, Client* client) {
  const absl::StatusOr<v1::Queue> queue = client->GetQueue(name);
  if (!queue.ok() || queue->labels().count(std::string(kUnmatchedLabel)) == 0) return "";
  const std::string& letters = queue->dead_letter_queue();
  return absl::StrCat(
      "holdfast: to give the workers any jobs that matched no filter: holdfast jobs ",
      letters.empty() ? "retry" : "move --to-origin --state ready", " --queue ",
      ShellWord(letters.empty() ? name : letters), " --match 'error=No filter matches'\n");
}

// Adds --NAME and --no-NAME.
void AddPushSwitch(CLI::App* command, const std::string& name, std::optional<bool>* value,
                   const char* help) {
  CLI::Option* const on = command->add_flag_function(
      "--" + name, [value](int64_t count) { *value = count > 0; }, help);
  command
      ->add_flag_function(
          "--no-" + name, [value](int64_t count) { *value = count <= 0; }, "Turn off --" + name)
      ->excludes(on);
}

}  // namespace

absl::StatusOr<std::string> ReadPushSecretFile(const std::string& flag, const std::string& path) {
  if (path.empty()) return WrongPushFlag(flag, "the file's name is empty");
  const absl::StatusOr<std::vector<std::string>> lines = ReadPushFileLines(path);
  if (!lines.ok()) {
    return WrongPushFlag(flag, absl::StrContains(path, kPushSecretPrefix)
                                   ? "takes the name of a readable file, not the secret"
                                   : std::string(lines.status().message()));
  }
  if (lines->size() != 1) return WrongPushFlag(flag, "the file must have one line: the secret");
  const absl::StatusOr<std::string> key = ParsePushSecret(lines->front());
  if (!key.ok()) return WrongPushFlag(flag, absl::StrCat("the secret ", key.status().message()));
  return lines->front();
}

bool StopPushing(CliContext* context, const std::string& queue) {
  push::v1::GetPushRequest get;
  get.set_queue(queue);
  const auto before =
      context->client().Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), get);
  // The caller may lack the permission to inspect the queue.
  const std::string removed = before.ok() ? RemovedSubscriberLabels(before->settings(), {}) : "";
  const std::string hint = before.ok() ? UnmatchedJobsHint(queue, &context->client()) : "";
  push::v1::DeletePushRequest request;
  request.set_queue(queue);
  if (!context->Call<push::v1::DeletePushResponse>(PushMethodPath("DeletePush"), request))
    return false;
  if (!removed.empty()) std::fprintf(stderr, "holdfast: unsubscribed %s\n", removed.c_str());
  std::fputs(context->Pastable(hint).c_str(), stderr);
  return true;
}

void PushFlags::AddTo(CLI::App* command) {
  AddPushListFlag(command, "--push", &targets_,
                  "Deliver the jobs to this URL, or to queue:NAME. Repeat it for each subscriber, "
                  "and put NAME= in front to name one; none: stop pushing")
      ->type_name("URL");
  command
      ->add_option("--push-mode", mode_,
                   "Which subscribers get a job: each (multicast, the default) or one (unicast)")
      ->check(CLI::IsMember({"multicast", "unicast"}));
  AddPushSwitch(command, "push-ack-later", &ack_later_,
                "The status 202 means that the receiver acknowledges the job later");
  AddDuration(command, "--push-ack-time", &ack_time_,
              "How long the receiver has for that; default and 0: the job's lease");
  AddDuration(command, "--push-timeout", &timeout_, "How long one request may take; default 30s");
  command
      ->add_option("--push-concurrency", concurrency_,
                   "The most requests in flight to one subscriber; default 32")
      ->check(CLI::Range(1u, 1000u));
  command
      ->add_option("--push-pace", pace_,
                   "Start with one request and follow the receiver's latency (adaptive, the "
                   "default), or use the whole concurrency at once (fixed)")
      ->check(CLI::IsMember({"adaptive", "fixed"}));
  AddDeliveryFlags(command);
  AddSecretFlags(command);
  AddYesFlag(command, &yes_);
}

void PushFlags::AddDeliveryFlags(CLI::App* command) {
  AddPushListFlag(command, "--push-header", &header_flags_,
                  "'NAME: VALUE' for each subscriber with a URL, or @FILE with such lines; may be "
                  "repeated. 'NAME:' removes the header")
      ->type_name("HEADER");
  AddPushSwitch(command, "push-send-attributes", &send_attributes_,
                "Send each attribute of a job as a header Holdfast-Attribute-NAME");
  AddPushListFlag(command, "--push-no-retry-statuses", &no_retry_statuses_,
                  "HTTP statuses that end a subscriber's attempts at once, such as 410,422; "
                  "default: none")
      ->type_name("LIST");
  CLI::Option* const errors =
      command
          ->add_option_function<std::string>(
              "--push-error-queue", [this](const std::string& name) { error_queue_ = name; },
              "Report each push that has failed for good to this queue, in IronMQ's format")
          ->type_name("QUEUE");
  command
      ->add_flag_callback(
          "--no-push-error-queue", [this] { error_queue_ = ""; }, "Turn off --push-error-queue")
      ->excludes(errors);
  CLI::Option* const iron =
      command
          ->add_option_function<std::vector<std::string>>(
              "--push-ironmq", [this](const std::vector<std::string>& words) { ironmq_ = words; },
              "Push as IronMQ does. Takes the project's id, and the queue's name in that project")
          ->expected(2)
          ->allow_extra_args(false);
  command
      ->add_flag_callback(
          "--no-push-ironmq", [this] { ironmq_.emplace(); }, "Turn off --push-ironmq")
      ->excludes(iron);
}

void PushFlags::AddSecretFlags(CLI::App* command) {
  command
      ->add_option_function<std::string>(
          "--push-secret-file", [this](const std::string& path) { secret_file_ = path; },
          "Sign with the secret (whsec_...) in this file, or - for standard input; default: a "
          "random one")
      ->type_name("FILE");
  AddPushSwitch(command, "push-secret-per-subscriber", &secret_per_subscriber_,
                "Sign with a separate secret for each subscriber");
  AddPushListFlag(command, "--push-subscriber-secret-file", &subscriber_secret_files_,
                  "Sign for the subscriber NAME with the secret in FILE; may be repeated; default: "
                  "a random one")
      ->type_name("NAME=FILE");
}

bool PushFlags::has_settings() const {
  return !header_flags_.empty() || mode_.has_value() || ack_later_.has_value() ||
         ack_time_.has_value() || timeout_.has_value() || concurrency_.has_value() ||
         pace_.has_value() || send_attributes_.has_value() || !no_retry_statuses_.empty() ||
         error_queue_.has_value() || ironmq_.has_value() || secret_file_.has_value() ||
         secret_per_subscriber_.has_value() || !subscriber_secret_files_.empty();
}

bool PushFlags::any() const { return !targets_.empty() || has_settings(); }

absl::Status PushFlags::ReadFlags() {
  turns_off_ = std::ranges::count(targets_, "none") > 0;
  if (turns_off_) {
    if (targets_.size() == 1 && !has_settings()) return absl::OkStatus();
    return absl::InvalidArgumentError("--push none stops pushing: give no other push options");
  }
  for (const std::string& target : targets_) {
    ASSIGN_OR_RETURN(*request_.mutable_settings()->add_subscribers(),
                     ParsePushTarget("--push", target, request_.queue()));
  }
  for (const std::string& text : header_flags_) {
    RETURN_IF_ERROR(AddPushHeaderFlag("--push-header", text, &headers_));
  }
  RETURN_IF_ERROR(ReadSecretFlags());
  return ReadPlainFlags();
}

absl::Status PushFlags::ReadSecretFlags() {
  if (secret_file_.has_value()) {
    ASSIGN_OR_RETURN(*request_.mutable_secret(),
                     ReadPushSecretFile("--push-secret-file", *secret_file_));
  }
  constexpr const char* kFlag = "--push-subscriber-secret-file";
  for (const std::string& text : subscriber_secret_files_) {
    const size_t end = text.find('=');
    const std::string name = text.substr(0, end);
    if (end == std::string::npos || !IsUtf8(name)) return WrongPushFlag(kFlag, "write NAME=FILE");
    ASSIGN_OR_RETURN((*request_.mutable_subscriber_secrets())[name],
                     ReadPushSecretFile(kFlag, text.substr(end + 1)));
  }
  return absl::OkStatus();
}

absl::Status PushFlags::CheckSecretFlags(const push::v1::PushSettings& current) const {
  const bool is_separate = secret_per_subscriber_.value_or(current.secret_per_subscriber());
  if (!is_separate && !subscriber_secret_files_.empty()) {
    return WrongPushFlag("--push-subscriber-secret-file", "needs --push-secret-per-subscriber");
  }
  if (is_separate && secret_file_.has_value()) {
    return WrongPushFlag("--push-secret-file",
                         "the queue's secret signs nothing with --push-secret-per-subscriber. Use "
                         "--push-subscriber-secret-file NAME=FILE");
  }
  return absl::OkStatus();
}

absl::Status PushFlags::ReadPlainFlags() {
  const auto named = [this](const char* path) {
    request_.mutable_update_mask()->add_paths(path);
    return request_.mutable_settings();
  };
  if (mode_.has_value()) {
    named("mode")->set_mode(*mode_ == "unicast" ? push::v1::PUSH_MODE_UNICAST
                                                : push::v1::PUSH_MODE_MULTICAST);
  }
  if (ack_later_.has_value()) named("ack_later")->set_ack_later(*ack_later_);
  if (ack_time_.has_value()) *named("ack_time")->mutable_ack_time() = ToProto(*ack_time_);
  if (timeout_.has_value()) *named("timeout")->mutable_timeout() = ToProto(*timeout_);
  if (concurrency_.has_value()) named("concurrency")->set_concurrency(*concurrency_);
  if (pace_.has_value()) {
    named("pace")->set_pace(*pace_ == "fixed" ? push::v1::PUSH_PACE_FIXED
                                              : push::v1::PUSH_PACE_ADAPTIVE);
  }
  if (send_attributes_.has_value()) {
    named("send_attributes")->set_send_attributes(*send_attributes_);
  }
  if (secret_per_subscriber_.has_value()) {
    named("secret_per_subscriber")->set_secret_per_subscriber(*secret_per_subscriber_);
  }
  if (!no_retry_statuses_.empty()) named("no_retry_statuses");
  for (const std::string& text : no_retry_statuses_) {
    const absl::Status added = AddNoRetryStatuses(text, request_.mutable_settings());
    if (!added.ok()) return WrongPushFlag("--push-no-retry-statuses", std::string(added.message()));
  }
  if (error_queue_.has_value()) {
    if (!IsUtf8(*error_queue_)) return WrongPushFlag("--push-error-queue", "is not UTF-8");
    named("error_queue")->set_error_queue(*error_queue_);
  }
  if (!ironmq_.has_value()) return absl::OkStatus();
  push::v1::PushSettings* const settings = named("ironmq");
  if (ironmq_->empty()) return absl::OkStatus();
  if (!IsUtf8(ironmq_->front()) || !IsUtf8(ironmq_->back())) {
    return WrongPushFlag("--push-ironmq", "is not UTF-8");
  }
  settings->mutable_ironmq()->set_project(ironmq_->front());
  settings->mutable_ironmq()->set_name(ironmq_->back());
  return absl::OkStatus();
}

// A subscriber that stays keeps its headers and its filter, and its name unless it gets another. A
// name with a new URL keeps only its filter: the headers may be the credentials for another host.
absl::Status PushFlags::MergeSubscribers(const push::v1::GetPushResponse& current) {
  if (targets_.empty() && headers_.empty()) return absl::OkStatus();
  auto& subscribers = *request_.mutable_settings()->mutable_subscribers();
  if (targets_.empty()) {
    subscribers = current.settings().subscribers();
  } else {
    std::set<std::string> given;
    for (const push::v1::Subscriber& subscriber : subscribers) given.insert(subscriber.name());
    for (push::v1::Subscriber& subscriber : subscribers) {
      if (const auto* const old = FindContinuedSubscriber(subscriber, current.settings(), given)) {
        if (subscriber.name().empty() && !given.contains(old->name())) {
          subscriber.set_name(old->name());
        }
        *subscriber.mutable_headers() = old->headers();
        *subscriber.mutable_match() = old->match();
        continue;
      }
      for (const push::v1::Subscriber& old : current.settings().subscribers()) {
        if (old.name() != subscriber.name()) continue;
        *subscriber.mutable_match() = old.match();
        drops_headers_ |= HasOtherHeaders(old, headers_);
      }
    }
  }
  request_.mutable_update_mask()->add_paths("subscribers");
  if (targets_.empty()) request_.set_expected_version(current.version());
  bool has_url = false;
  for (push::v1::Subscriber& subscriber : subscribers) {
    if (subscriber.url().empty()) continue;
    has_url = true;
    for (const PushHeaderFlag& header : headers_) SetSubscriberHeader(header, &subscriber);
  }
  if (has_url || headers_.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("--push-header needs a subscriber with a URL");
}

// The server guards removals. This accepts that guard for those that the user has asked for, and
// only for the version that has been read.
bool PushFlags::ConfirmRemovals(CliContext* context, const push::v1::GetPushResponse& current) {
  if (turns_off_) {
    const std::string all = RemovedSubscriberLabels(current.settings(), {});
    return all.empty() || yes_ || !WasTypedAtTerminal() || AskToUnsubscribe(context, all);
  }
  if (targets_.empty() && headers_.empty()) return true;
  const std::string removed = RemovedSubscriberLabels(current.settings(), request_.settings());
  if (removed.empty()) {
    const auto is_removal = [](const PushHeaderFlag& header) { return header.second.empty(); };
    if (std::ranges::none_of(headers_, is_removal)) return true;
  } else if (!yes_) {
    if (!WasTypedAtTerminal()) return true;
    if (!AskToUnsubscribe(context, removed)) return false;
  }
  if (drops_headers_ || !current.has_settings()) return true;
  request_.set_expected_version(current.version());
  context->Accept(kWarnSubscriberRemoved);
  return true;
}

bool PushFlags::AskToUnsubscribe(CliContext* context, const std::string& labels) const {
  return AskToConfirm(context,
                      absl::StrCat("unsubscribe ", labels, " from ", Printable(request_.queue())));
}

bool PushFlags::Prepare(CliContext* context, const std::string& queue) {
  request_.set_queue(queue);
  absl::Status mistake = ReadFlags();
  if (mistake.ok()) {
    push::v1::GetPushRequest get;
    get.set_queue(queue);
    get.set_show_secrets(true);
    const auto read =
        context->client().Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), get);
    if (!read.ok() && !absl::IsNotFound(read.status())) {
      context->Fail(read.status());
      return false;
    }
    const push::v1::GetPushResponse current = read.value_or(push::v1::GetPushResponse());
    turns_on_ = !current.has_settings();
    for (const push::v1::Subscriber& subscriber : current.settings().subscribers()) {
      for (const auto& each : subscriber.secrets()) known_secrets_.insert(each.secret());
    }
    if (turns_on_ && targets_.empty()) {
      mistake = absl::InvalidArgumentError(
          absl::StrCat("queue '", queue, "' does not push yet: add --push URL"));
    } else if (!turns_off_) {
      mistake = MergeSubscribers(current);
      mistake.Update(CheckSecretFlags(current.settings()));
    }
    if (mistake.ok()) return ConfirmRemovals(context, current);
  }
  if (!mistake.ok()) context->Misuse(mistake);
  return mistake.ok();
}

bool PushFlags::Rehearse(CliContext* context) const {
  if (turns_off_) return true;
  const absl::Status status = RehearsePushUpdate(request_, &context->client());
  if (!status.ok()) context->Fail(status);
  return status.ok();
}

bool PushFlags::Apply(CliContext* context) {
  if (turns_off_) return StopPushing(context, request_.queue());
  const auto response = SendPushUpdate(request_, &context->client());
  if (!response.ok()) {
    context->Fail(response.status());
    return false;
  }
  const push::v1::PushSettings& stored = response->settings();
  if (turns_on_ && request_.secret().empty() && !stored.secret_per_subscriber() &&
      !stored.secrets().empty()) {
    new_secrets_[""] = stored.secrets(0).secret();
  }
  for (const push::v1::Subscriber& each : stored.subscribers()) {
    if (each.secrets().empty() || request_.subscriber_secrets().count(each.name()) > 0) continue;
    const std::string& newest = each.secrets(0).secret();
    if (!known_secrets_.contains(newest)) new_secrets_[each.name()] = newest;
  }
  return true;
}

int PushFlags::RevealNewSecrets(push::v1::PushSettings* shown) const {
  const auto reveal = [this](const std::string& owner, PushSecretMessages* secrets) {
    const auto found = new_secrets_.find(owner);
    if (found != new_secrets_.end() && !secrets->empty()) (*secrets)[0].set_secret(found->second);
  };
  reveal("", shown->mutable_secrets());
  for (push::v1::Subscriber& each : *shown->mutable_subscribers()) {
    reveal(each.name(), each.mutable_secrets());
  }
  return static_cast<int>(new_secrets_.size());
}

}  // namespace holdfast
