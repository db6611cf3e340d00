#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <map>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/utf8.h"
#include "base/warnings/warning_table.h"
#include "cli/flags/context.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/tls_failure.h"
#include "cli/jobs/follow_ups.h"
#include "cli/output/standard_streams.h"
#include "cli/work/child_process.h"
#include "cli/work/idle_child.h"
#include "client/job_result.h"
#include "client/worker.h"

namespace holdfast {
namespace {

struct WorkArguments {
  std::vector<std::string> queues;
  uint32_t parallel = 1;
  std::optional<absl::Duration> lease;
  std::optional<absl::Duration> idle_exit;
  std::optional<absl::Duration> give_up;
  std::optional<absl::Duration> job_timeout;
  uint64_t max_jobs = 0;
  bool quiet = false;
  bool record_stderr = false;
  bool wait_for_children = false;
};

std::atomic<Worker*> running_worker{nullptr};
std::atomic<int> signals_seen{0};
std::atomic<bool> hurry{false};        // ends the commands, too
std::atomic<bool> tells{false};        // on stderr, what becomes of it
std::atomic<int> cannot_run{kExitOk};  // the exit code if the command cannot be started

// The first signal stops gracefully, the second also ends the commands, the third is the end.
void OnSignal(int number) {
  Worker* worker = running_worker.load();
  const int seen = signals_seen.fetch_add(1) + 1;
  if (worker == nullptr || seen >= 3) _exit(128 + number);
  if (seen == 2) hurry.store(true);
  worker->Stop();
  if (seen > 1 || !tells.load()) return;
  constexpr std::string_view kText = "holdfast work: waiting for the running commands to finish\n";
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, kText.data(), kText.size());
}

void HandleSignals() {
  struct sigaction action = {};
  action.sa_handler = OnSignal;
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  // A parent may have left them blocked.
  sigset_t stops;
  sigemptyset(&stops);
  sigaddset(&stops, SIGINT);
  sigaddset(&stops, SIGTERM);
  pthread_sigmask(SIG_UNBLOCK, &stops, nullptr);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGCHLD, SIG_DFL);  // ignored, as some parents leave it, exit codes would be lost
}

std::vector<std::pair<std::string, std::string>> EnvironmentOf(const v1::Job& job,
                                                               const FollowUpFile& follow_ups,
                                                               const std::string& endpoint) {
  // A variable that does not apply is empty, so that it cannot come from the worker's environment.
  const v1::JobOrigin& origin = job.origin();
  const v1::Batch& ended = job.ended_batch();
  const auto count = [&job](uint64_t jobs) {
    return job.has_ended_batch() ? absl::StrCat(jobs) : "";
  };
  std::vector<std::pair<std::string, std::string>> environment = {
      {"HOLDFAST_JOB_ID", absl::StrCat(job.id())},
      {"HOLDFAST_JOB_QUEUE", job.queue()},
      {"HOLDFAST_JOB_GROUP", job.group()},
      {"HOLDFAST_JOB_TOKEN", absl::StrCat(job.lease().token())},
      {"HOLDFAST_JOB_ENDPOINT", endpoint},
      {"HOLDFAST_JOB_ATTEMPTS", absl::StrCat(job.attempts())},
      {"HOLDFAST_JOB_BATCH", job.batch()},
      {"HOLDFAST_JOB_PARENT_ID", job.parent_id() != 0 ? absl::StrCat(job.parent_id()) : ""},
      {"HOLDFAST_JOB_STEP", job.step()},
      {"HOLDFAST_ORIGIN_QUEUE", origin.queue()},
      {"HOLDFAST_ORIGIN_JOB_ID", job.has_origin() ? absl::StrCat(origin.job_id()) : ""},
      {"HOLDFAST_ORIGIN_REASON", job.has_origin() ? ReasonText(origin.reason()) : ""},
      {"HOLDFAST_ENDED_BATCH", ended.name()},
      {"HOLDFAST_ENDED_BATCH_QUEUE", ended.queue()},
      {"HOLDFAST_ENDED_BATCH_TOTAL", count(ended.total())},
      {"HOLDFAST_ENDED_BATCH_DONE", count(ended.done())},
      {"HOLDFAST_ENDED_BATCH_FAILED", count(ended.failed())},
      {"HOLDFAST_ENDED_BATCH_CANCELLED", count(ended.cancelled())},
      {"HOLDFAST_FOLLOW_UPS", follow_ups.path()},
  };
  const auto add_attribute = [&environment](const std::string& name, const std::string& value) {
    // With much larger variables, the system would refuse to start the command.
    const bool plain = name.find('=') == std::string::npos &&
                       name.find('\0') == std::string::npos &&
                       value.find('\0') == std::string::npos && value.size() <= 16 << 10;
    if (plain) environment.emplace_back("HOLDFAST_ATTRIBUTE_" + name, value);
  };
  for (const auto& [name, value] : job.attributes()) add_attribute(name, value);
  for (const auto& each : job.typed_attributes()) add_attribute(each.name(), TypedValueText(each));
  return environment;
}

// Knows which queues follow a default retry policy without a backoff, as old clusters have it. In
// a queue's own policy, a backoff of 0 means at once.
// Bounds: one entry for each of the worker's queues. Thread-safety: thread-safe.
class RecentBackoffs {
 public:
  // Asks the server. During an outage, its last response still applies.
  bool LacksNow(const std::string& name, CliContext* context) {
    const absl::StatusOr<v1::Queue> queue = context->client().GetQueue(name);
    const absl::MutexLock lock(&mutex_);
    Answer& answer = answers_[name];
    if (IsPassing(queue.status()) || absl::IsDeadlineExceeded(queue.status())) return answer.lacks;
    answer.lacks = queue.ok() && queue->retry_policy_is_default() &&
                   FromProto(queue->retry_policy().backoff_min()) == absl::ZeroDuration();
    answer.expires = MonotonicTime::Now() + absl::Seconds(10);
    return answer.lacks;
  }

  // Uses a response for 10 s, so that a job that succeeds costs no further call.
  bool Lacks(const std::string& name, CliContext* context) {
    {
      const absl::MutexLock lock(&mutex_);
      const Answer& answer = answers_[name];
      if (MonotonicTime::Now() < answer.expires) return answer.lacks;
    }
    return LacksNow(name, context);
  }

 private:
  struct Answer {
    bool lacks = false;
    MonotonicTime expires;
  };
  absl::Mutex mutex_;
  std::map<std::string, Answer> answers_ ABSL_GUARDED_BY(mutex_);
};

// 1 s after the first failure, twice as long after each further one, at most 5 min.
absl::Duration WorkerBackoff(const v1::Job& job) {
  return std::min(absl::Seconds(1) * (1 << std::min(job.failures(), 9u)), absl::Minutes(5));
}

// Leaves the delay to the queue, unless it lacks a backoff.
Verdict FailedWithBackoff(const v1::Job& job, RecentBackoffs* backoffs, CliContext* context) {
  Verdict verdict = Verdict::Failed();
  if (backoffs->LacksNow(job.queue(), context)) verdict.delay = WorkerBackoff(job);
  return verdict;
}

// Most programs say last why they failed.
std::string LastLineOf(const std::string& text) {
  const std::string trimmed = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  return trimmed.substr(trimmed.rfind('\n') + 1);
}

// The job still runs, because most commands add no follow-ups.
void WarnOfNoFollowUpFile() {
  static std::atomic<bool> warned{false};
  if (warned.exchange(true)) return;
  std::fprintf(stderr,
               "holdfast work: cannot create a file in TMPDIR or /dev/shm, so HOLDFAST_FOLLOW_UPS "
               "is empty and commands cannot add follow-ups. Set TMPDIR to a writable folder\n");
}

void WarnOfChildren(const v1::Job& job, Client* client) {
  client->warnings()->Log(kWarnWorkLeftRunning, job.queue(),
                          absl::StrCat("The command of job ", job.id(),
                                       " exited while its children still ran. If they do part of "
                                       "the work, add --wait-for-children."));
}

Verdict DoneWithFollowUps(const v1::Job& job, const FollowUpFile& file, RecentBackoffs* backoffs,
                          CliContext* context) {
  absl::StatusOr<std::vector<v1::FollowUp>> follow_ups = file.Read();
  if (follow_ups.ok()) {
    // The command ran to its end, so a lease that has expired since must not undo that.
    Verdict verdict = Verdict::Skipped();
    verdict.ran_to_end = true;
    verdict.follow_ups = *std::move(follow_ups);
    // The job fails after all if the server refuses them.
    if (!verdict.follow_ups.empty() && backoffs->Lacks(job.queue(), context))
      verdict.delay = WorkerBackoff(job);
    return verdict;
  }
  const std::string why = absl::StrCat("HOLDFAST_FOLLOW_UPS: ", follow_ups.status().message());
  std::fprintf(stderr, "holdfast work: job %llu failed: %s\n",
               static_cast<unsigned long long>(job.id()), Printable(why).c_str());
  return FailedWithBackoff(job, backoffs, context)
      .Because({.type = kFollowUpsRefused, .message = why});
}

void WarnOfLostOutput(const v1::Job& job, int error) {
  std::fprintf(stderr, "holdfast work: could not pass on the output of job %llu: %s\n",
               static_cast<unsigned long long>(job.id()),
               std::generic_category().message(error).c_str());
}

// Whether a command ended because all processes were signalled. A supervisor signals them
// one by one, so the command may have ended before the idle child's turn.
bool EndedByServiceStop(const IdleChild& idle, const ChildResult& result, absl::Duration ran) {
  constexpr absl::Duration kWaitMax = absl::Milliseconds(250);
  constexpr absl::Duration kWaitWhileStopping = absl::Milliseconds(500);
  // Each thread spends at most 2% of its time on this wait.
  thread_local MonotonicTime last_wait = MonotonicTime::InfinitePast();
  // Even without a handler, a command may exit with 0 because its own child was signalled.
  const absl::Duration earned = result.traps_sigterm ? MonotonicTime::Now() - last_wait : ran;
  if (idle.AwaitSignal(std::min(earned / 50, kWaitMax))) return true;
  last_wait = MonotonicTime::Now();
  return signals_seen.load() > 0 && idle.AwaitSignal(kWaitWhileStopping);
}

Verdict ReturnAfterServiceStop(const v1::Job& job) {
  std::fprintf(stderr,
               "holdfast work: job %llu goes back to its queue, because its command was signalled "
               "too. To let commands finish, signal only the worker (systemd: KillMode=mixed)\n",
               static_cast<unsigned long long>(job.id()));
  return Verdict::Snooze();
}

Verdict Handle(const WorkArguments& arguments, const WorkItem& item, const IdleChild& idle,
               RecentBackoffs* backoffs, CliContext* context) {
  const v1::Job& job = item.job();
  const FollowUpFile follow_ups;
  if (follow_ups.path().empty()) WarnOfNoFollowUpFile();
  const MonotonicTime begin = MonotonicTime::Now();
  pid_t group = 0;
  const absl::StatusOr<ChildResult> result = RunChild(
      context->command(), job.body(), EnvironmentOf(job, follow_ups, context->endpoint()),
      [&item] { return item.cancelled() || hurry.load(); },
      arguments.record_stderr ? ChildErrors::kCopy : ChildErrors::kInherit,
      WantsResult(job) ? ChildOutput::kCopy : ChildOutput::kInherit,
      arguments.wait_for_children ? Background::kAwait : Background::kLeave,
      [&item](std::string_view errors) { item.SetLog(errors); },
      [&](pid_t started) { idle.Watch(group = started); });
  if (group != 0) idle.Forget(group);
  if (!result.ok()) {
    std::fprintf(stderr, "holdfast work: %s\n",
                 Printable(std::string(result.status().message())).c_str());
    cannot_run.store(absl::IsNotFound(result.status()) ? kExitUsage : kExitRefused);
    if (Worker* worker = running_worker.load()) worker->Stop();
    return Verdict::Snooze();  // the job is not to blame
  }
  if (item.cancel_requested()) {
    if (!arguments.quiet) {
      std::fprintf(stderr, "holdfast work: job %llu was cancelled\n",
                   static_cast<unsigned long long>(job.id()));
    }
    return Verdict::Snooze();
  }
  // A command that traps SIGTERM may exit with 0 in the middle of its work.
  const bool interrupted = result->killed || item.timed_out();
  const bool succeeded = !interrupted && result->exit_code == 0 && result->signal == 0;
  // A failure is excused only while the worker stops, so a command cannot avoid it with signals.
  if (!interrupted && EndedByServiceStop(idle, *result, MonotonicTime::Now() - begin) &&
      (succeeded || signals_seen.load() > 0)) {
    return ReturnAfterServiceStop(job);
  }
  if (succeeded) {
    if (result->left_running && !arguments.quiet) WarnOfChildren(job, &context->client());
    // The work is done, so failing the job would only repeat it.
    if (result->output_error != 0) WarnOfLostOutput(job, result->output_error);
    Verdict verdict = DoneWithFollowUps(job, follow_ups, backoffs, context);
    if (!WantsResult(job)) return verdict;
    return verdict.WithResult(
        result->output, IsUtf8(result->output) ? v1::RESULT_FORMAT_TEXT : v1::RESULT_FORMAT_BYTES);
  }
  if (result->killed && !item.cancelled()) return Verdict::Snooze();  // in a hurry
  const std::string how = result->signal != 0 ? absl::StrCat("signal ", result->signal)
                                              : absl::StrCat("exit code ", result->exit_code);
  if (!arguments.quiet) {
    std::fprintf(stderr, "holdfast work: job %llu failed with %s%s\n",
                 static_cast<unsigned long long>(job.id()), how.c_str(),
                 item.timed_out() ? " after its timeout"
                 : result->killed ? " after its lease ended"
                                  : "");
  }
  return FailedWithBackoff(job, backoffs, context)
      .Because({.type = how, .message = LastLineOf(result->errors), .stack = result->errors});
}

void PrintCounts(CliContext* context, const Worker::Counts& counts, bool quiet) {
  if (context->json()) {
    return context->PrintJson({{"done", counts.done},
                               {"failed", counts.failed},
                               {"returned", counts.returned},
                               {"lost", counts.lost}});
  }
  if (quiet) return;
  std::fprintf(stderr, "holdfast work: %llu done, %llu failed, %llu returned, %llu lost\n",
               static_cast<unsigned long long>(counts.done),
               static_cast<unsigned long long>(counts.failed),
               static_cast<unsigned long long>(counts.returned),
               static_cast<unsigned long long>(counts.lost));
}

void RunWorkCommand(CliContext* context, const WorkArguments& arguments) {
  if (context->command().empty()) {
    return context->Misuse(absl::InvalidArgumentError("work needs a command: holdfast work " +
                                                      ShellCommand(arguments.queues) +
                                                      " -- COMMAND ARGUMENT..."));
  }
  // A command must not fail its job just because nobody wants its output.
  DiscardUnwritableStreams();
  tells.store(!arguments.quiet);
  Worker::Options options;
  options.queues = arguments.queues;
  options.parallel = arguments.parallel;
  options.lease = arguments.lease.value_or(absl::ZeroDuration());
  options.jobs_max = arguments.max_jobs;
  options.idle_exit = arguments.idle_exit.value_or(absl::InfiniteDuration());
  options.give_up = arguments.give_up.value_or(options.give_up);
  options.give_up_is_explicit = arguments.give_up.has_value();
  options.handler_detects_service_stop = true;
  if (arguments.job_timeout > absl::ZeroDuration()) options.job_timeout = *arguments.job_timeout;
  options.on_unreachable = [&arguments, context](const absl::Status& status) {
    if (arguments.quiet || IsForeign(status)) return;  // The worker logs foreign errors itself.
    std::fprintf(stderr, "holdfast work: %s\n", Printable(std::string(status.message())).c_str());
    const std::string why = WhyTlsFails(status, context->client().options());
    if (!why.empty()) std::fprintf(stderr, "holdfast work: %s\n", Printable(why).c_str());
  };
  RecentBackoffs backoffs;
  SharedIdleChild idle;
  Worker worker(&context->client(), options, [&](const WorkItem& item) {
    return Handle(arguments, item, *idle.Get(), &backoffs, context);
  });
  running_worker.store(&worker);
  HandleSignals();
  if (!arguments.quiet) SayIfQueueLooksMistyped(context);
  const absl::Status status = worker.Run();
  running_worker.store(nullptr);
  PrintCounts(context, worker.counts(), arguments.quiet);
  context->SetExit(cannot_run.load());
  if (!status.ok()) context->Fail(status);
  if (worker.stuck() > 0) {  // Even SIGKILL does not end a command that waits for a dead disk.
    context->SetExit(kExitRefused);
    std::fflush(nullptr);
    _exit(context->exit_code());
  }
}

}  // namespace

void AddWorkCommand(CLI::App* app, CliContext* context) {
  CLI::App* command = app->add_subcommand(
      "work",
      "Runs a command for each job, with the job's body on standard input. Exit code 0 deletes\n"
      "the job. Anything else counts as a failure, and the queue's retry policy applies. The\n"
      "worker renews the lease while the command runs. After SIGINT or SIGTERM, it takes no more\n"
      "jobs and waits for the running commands. A second signal ends the commands and gives their\n"
      "jobs back. If a job keeps a record or has a parent, the end of the standard output is its\n"
      "result.\n"
      "holdfast work QUEUE... [FLAGS] -- COMMAND [ARGUMENT...]");
  auto arguments = std::make_shared<WorkArguments>();
  command->add_option("queue", arguments->queues, "Queues to take from")->required();
  command->add_option("--parallel", arguments->parallel, "Number of commands that run at once")
      ->capture_default_str()
      ->check(CLI::Range(1u, 1000u));
  AddDuration(command, "--lease", &arguments->lease,
              "Length of the leases; default: the jobs' own");
  AddDuration(command, "--job-timeout", &arguments->job_timeout,
              "End a command and fail its job after this long; default and 0: no limit");
  AddDuration(command, "--idle-exit", &arguments->idle_exit, "Exit after this long without a job");
  command->add_option("--max-jobs", arguments->max_jobs, "Exit after this many jobs; 0: no limit")
      ->capture_default_str();
  AddDuration(command, "--give-up", &arguments->give_up,
              "Exit if the server cannot be reached for this long; default 60s, but no limit while "
              "a proxy responds");
  command->add_flag("--record-stderr", arguments->record_stderr,
                    "Show the end of standard error while a job runs, and keep it if it fails");
  command->add_flag("--wait-for-children", arguments->wait_for_children,
                    "Keep a job until the processes that its command left running have ended");
  command->add_flag("--quiet", arguments->quiet, "Do not print failures and counts");
  command->callback([context, arguments] { RunWorkCommand(context, *arguments); });
}

}  // namespace holdfast
