#include "cli/flags/job_flags.h"

#include "cli/flags/context.h"
#include "client/duration.h"
#include "client/enqueue_options.h"

namespace holdfast {

void JobFlags::AddToEnqueue(CLI::App* command) {
  // Generated from queue/model/job_fields.toml (enqueue flags). Do not edit.
  command->add_option("--priority", priority, "The smallest number comes first; default 1024");
  AddDuration(command, "--delay", &delay, "How long the job waits before it is ready");
  AddTimeOption(command, "--run-at", &run_at, "When the job becomes ready");
  AddDuration(command, "--max-delay", &max_delay,
              "With --on-repeat replace: the longest that repeats can put the job off");
  AddDuration(
      command, "--lease", &lease,
      "How long a worker may hold the job before it must renew the lease; default: the queue's");
  AddDuration(command, "--ttl", &ttl,
              "Time to live: if no worker takes the job in time, it is buried or deleted");
  AddDuration(command, "--keep-finished", &keep_finished,
              "Keep a record of the finished job for at least this long");
  command->add_option("--group", group, "The job's group, such as a tenant; groups take turns");
  command->add_option(
      "--dedup-key", dedup_key,
      "A name for the work: while the queue remembers it, no second job with it is added");
  command
      ->add_option("--dedup-scope", dedup_scope,
                   "How long the key counts: for the queue's dedup window, while the job is "
                   "waiting, or until it is done")
      ->capture_default_str()
      ->check(CLI::IsMember({"window", "waiting", "done"}));
  command
      ->add_option("--on-repeat", on_repeat,
                   "Whether to keep or replace a waiting job with the same key")
      ->capture_default_str()
      ->check(CLI::IsMember({"keep", "replace"}));
  // End of generated code.
}

void JobFlags::AddToSchedule(CLI::App* command) {
  // Generated from queue/model/job_fields.toml (schedule flags). Do not edit.
  command->add_option("--priority", priority, "The smallest number comes first; default 1024");
  AddDuration(command, "--delay", &delay, "How long each job waits before it is ready");
  AddDuration(command, "--lease", &lease, "The jobs' lease; default: the queue's");
  AddDuration(command, "--ttl", &ttl, "The jobs' time to live; default: the queue's");
  AddDuration(command, "--keep-finished", &keep_finished,
              "Keep a record of each finished job for at least this long");
  command->add_option("--group", group, "The jobs' group, such as a tenant");
  // End of generated code.
}

void JobFlags::Fill(v1::JobSpec* job) const {
  // Generated from queue/model/job_fields.toml (flag values). Do not edit.
  if (priority.has_value()) job->set_priority(*priority);
  if (delay.has_value()) *job->mutable_delay() = ToProto(*delay);
  if (run_at.has_value()) SetRunAt(*run_at, job);
  if (max_delay.has_value()) *job->mutable_max_delay() = ToProto(*max_delay);
  if (lease.has_value()) *job->mutable_lease() = ToProto(*lease);
  if (ttl.has_value()) *job->mutable_ttl() = ToProto(*ttl);
  if (keep_finished.has_value()) *job->mutable_keep_finished() = ToProto(*keep_finished);
  job->set_group(group);
  job->set_dedup_key(dedup_key);
  if (dedup_scope == "window") job->set_dedup_scope(v1::DEDUP_SCOPE_WINDOW);
  if (dedup_scope == "waiting") job->set_dedup_scope(v1::DEDUP_SCOPE_WAITING);
  if (dedup_scope == "done") job->set_dedup_scope(v1::DEDUP_SCOPE_DONE);
  if (on_repeat == "replace") job->set_on_repeat(v1::ON_REPEAT_REPLACE);
  // End of generated code.
}

}  // namespace holdfast
