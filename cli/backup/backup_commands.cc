#include "cli/backup/backup_commands.h"

#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/warnings/warning_table.h"
#include "cli/backup/backup_download.h"
#include "cli/backup/backup_output.h"
#include "cli/backup/key_command.h"
#include "cli/backup/push_restorer.h"
#include "cli/backup/queue_restorer.h"
#include "cli/backup/restored_founders.h"
#include "cli/backup/restored_start.h"
#include "cli/flags/context.h"
#include "cli/output/progress.h"
#include "client/endpoint_list.h"
#include "queue/model/feature_level.h"
#include "server/config/file_owner.h"
#include "server/services/backup/backup_folder.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/backup_writer.h"
#include "server/services/backup/outbox_census.h"
#include "server/services/backup/restore_node.h"
#include "server/services/backup/shard_recovery.h"

namespace holdfast {
namespace {

// Slower backups would look idle to the node.
constexpr uint64_t kBackupRateMin = 64 << 10;

struct BackupArguments {
  std::string path;
  BackupAccess access;
  std::string rate = "32MiB";
  bool stale = false;
  uint32_t keep = 0;  // 0: the path is the backup itself
  bool no_record = false;
  bool record = false;
  bool list_queues = false;
  std::string data_dir;
  std::string config_file;
  uint64_t node_id = 1;
  uint32_t generation = 1;
  uint32_t round = 1;
  FounderFlags founders;
  std::vector<std::string> queues;
  bool resume_pushing = false;
  bool restart_workflows = false;

  RestoredPushes pushes() const {
    return resume_pushing ? RestoredPushes::kResume : RestoredPushes::kPause;
  }
};

// Calls `work` with a function that shows its progress.
template <class Work>
auto WithProgress(const char* what, Work work) {
  Progress progress(what);
  auto result = work([&progress](uint64_t bytes) { progress.Show(bytes); });
  progress.End();
  return result;
}

absl::StatusOr<backup::v1::Trailer> ReadWholeBackup(BackupReader* reader, BackupVisitor* visitor) {
  return WithProgress("bytes read",
                      [&](const BackupProgress& show) { return reader->Read(visitor, show); });
}

void PrintBackupResult(const CliContext& context, const nlohmann::json& json,
                       const std::string& text) {
  if (context.json()) return context.PrintJson(json);
  std::fputs(text.c_str(), stdout);
}

void WarnOfBackup(const std::string& text) {
  std::fprintf(stderr, "holdfast: warning: %s\n", text.c_str());
}

bool IsNoCut(const backup::v1::Header& header) { return header.stale() && header.shards() != 1; }

void WarnIfNoCut(const backup::v1::Header& header) {
  if (!IsNoCut(header)) return;
  WarnOfBackup(
      "with --stale, the shards are not copied at the same moment. A job that was on its way to "
      "another queue may be missing, or there twice");
}

void WarnOfPausedPushes(const std::vector<std::string>& queues, const std::string& resume_command) {
  constexpr size_t kNamedMax = 20;
  if (queues.empty()) return;
  const std::span<const std::string> named(queues.data(), std::min(queues.size(), kNamedMax));
  WarnOfBackup(absl::StrCat(
      "push queues are paused, so that they call no receiver by surprise: ",
      Printable(absl::StrJoin(named, ", ")),
      queues.size() > kNamedMax ? absl::StrCat(" and ", queues.size() - kNamedMax, " more") : "",
      ". To let one push: ", resume_command, " ", ShellWord(queues.front())));
}

absl::StatusOr<uint64_t> ParseBackupRate(std::string text) {
  if (text.ends_with("/s")) text.resize(text.size() - 2);
  ASSIGN_OR_RETURN(const uint64_t rate, ParseSize(text));
  if (rate == 0 || rate >= kBackupRateMin) return rate;
  return absl::InvalidArgumentError(
      absl::StrCat("--rate ", text, " is below ", SizeText(kBackupRateMin),
                   " per second. Write a unit, as in 50MiB, or 0 for no limit"));
}

absl::StatusOr<BackupDownload::Options> DownloadOptionsOf(const BackupArguments& arguments,
                                                          CliContext* context) {
  BackupDownload::Options options;
  ASSIGN_OR_RETURN(options.bytes_per_second, ParseBackupRate(arguments.rate));
  ASSIGN_OR_RETURN(options.endpoints, ParseEndpoints(context->client().options().endpoint));
  options.timeout = context->client().options().timeout;
  options.credentials = context->client().options().credentials;
  options.stale = arguments.stale;
  return options;
}

// The backup is good even if the cluster never hears of it.
void RecordBackupOrWarn(const BackupDownload::Options& options, const backup::v1::Header& header) {
  const absl::Status status = RecordStoredBackup(options, header);
  if (status.ok()) return;
  WarnOfBackup(absl::StrCat("the backup is complete, but the cluster's metric does not show it: ",
                            Printable(std::string(status.message()))));
}

absl::Status DeleteOldBackups(const BackupFolder& folder, size_t keep) {
  ASSIGN_OR_RETURN(const size_t unlike, folder.KeepNewest(keep));
  if (unlike == 0) return absl::OkStatus();
  WarnOfBackup(absl::StrCat(
      "--keep leaves backups alone that are of another cluster, differ in --stale, are dated in "
      "the future or are unreadable. Delete them when you no longer need them (files: ",
      unlike, ")"));
  return absl::OkStatus();
}

absl::Status CreateBackup(const BackupArguments& arguments, CliContext* context) {
  const bool is_stream = arguments.path == "-";
  if (is_stream && arguments.keep > 0) {
    return absl::InvalidArgumentError("--keep needs a directory, not standard output");
  }
  if (is_stream && isatty(STDOUT_FILENO) != 0) {
    return absl::InvalidArgumentError("a backup is binary: send it to a file or another program");
  }
  ASSIGN_OR_RETURN(const BackupDownload::Options options, DownloadOptionsOf(arguments, context));
  // A closed pipe becomes an error, after which the node's state is released.
  std::signal(SIGPIPE, SIG_IGN);
  const auto folder = arguments.keep > 0 ? std::make_unique<BackupFolder>(arguments.path) : nullptr;
  ASSIGN_OR_RETURN(BackupWriter writer,
                   folder != nullptr ? folder->Begin() : BackupWriter::Create(arguments.path));
  if (!arguments.access.keys.empty()) writer.EncryptWith(arguments.access.keys.front());
  BackupDownload download(options);
  OutboxCensus census;
  const auto run = [&](const BackupProgress& show) { return download.Run(&writer, &census, show); };
  ASSIGN_OR_RETURN(const backup::v1::Trailer trailer, WithProgress("bytes written", run));
  nlohmann::json json = BackupJson(writer.header(), trailer, census.Total());
  std::string text = BackupText(writer.header(), trailer, census.Total());
  if (folder != nullptr) {
    if (arguments.access.keys.empty() && folder->HasEncryptedBackup()) {
      WarnOfBackup(
          "this backup is not encrypted, although earlier ones in its directory are. Add "
          "--backup-key-file");
    }
    ASSIGN_OR_RETURN(const std::string path, folder->Publish());
    json["path"] = path;
    absl::StrAppend(&text, "\nSaved as ", Printable(path), "\n");
  }
  WarnIfNoCut(writer.header());
  if (!arguments.stale && !arguments.no_record) RecordBackupOrWarn(options, writer.header());
  // The writer has its own descriptor. The summary must not end up in the stream.
  if (is_stream && dup2(STDERR_FILENO, STDOUT_FILENO) < 0) return absl::OkStatus();
  PrintBackupResult(*context, json, text);
  return folder != nullptr ? DeleteOldBackups(*folder, arguments.keep) : absl::OkStatus();
}

absl::Status VerifyBackup(const BackupArguments& arguments, CliContext* context) {
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(arguments.path, arguments.access));
  OutboxCensus census;
  ASSIGN_OR_RETURN(const backup::v1::Trailer trailer, ReadWholeBackup(&reader, &census));
  PrintBackupResult(*context, BackupJson(reader.header(), trailer, census.Total()),
                    BackupText(reader.header(), trailer, census.Total()) +
                        "\nThe backup is complete and intact.\n");
  if (!arguments.record) return absl::OkStatus();
  ASSIGN_OR_RETURN(const BackupDownload::Options options, DownloadOptionsOf(arguments, context));
  return RecordStoredBackup(options, reader.header());
}

absl::Status ShowBackup(const BackupArguments& arguments, CliContext* context) {
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::OpenLocked(arguments.path));
  if (reader.is_encrypted() && arguments.access.keys.empty() && !arguments.list_queues) {
    PrintBackupResult(*context, LockedBackupJson(reader.header()),
                      LockedBackupText(reader.header()));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(reader.Unlock(arguments.access));
  QueueCatalog catalog;
  ASSIGN_OR_RETURN(const backup::v1::Trailer trailer,
                   arguments.list_queues ? ReadWholeBackup(&reader, &catalog) : reader.Skim());
  nlohmann::json json = BackupJson(reader.header(), trailer, catalog.Total());
  std::string text = BackupText(reader.header(), trailer, catalog.Total());
  if (arguments.list_queues) {
    json["queues"] = catalog.Json();
    absl::StrAppend(&text, "\n", catalog.Text());
  }
  PrintBackupResult(*context, json, text);
  return absl::OkStatus();
}

// `start` is a complete command, or empty.
std::string StepsAfterRestore(const NodeRestoreOptions& options, const RestoredNode& node,
                              const std::string& start) {
  const bool is_alone = options.founders.empty();
  std::string text =
      is_alone ? absl::StrCat("Restored as the new cluster ", node.cluster_id, ".\n")
               : absl::StrCat("Restored ", node.shards.size(), " of ", node.trailer.shards_size(),
                              " shards for node ", options.node.value(), " (", node.origin, ").\n");
  struct stat directory = {};
  if (stat(options.data_dir.c_str(), &directory) == 0 && directory.st_uid == 0) {
    text += "The directory belongs to root. If the node runs as another user, chown it with -R.\n";
  }
  text += "Unless this is a drill, stop the old cluster first, or both run the same jobs.\n";
  if (!is_alone) text += "Restore the other nodes with the same flags, and start all of them:\n";
  if (start.empty()) {
    absl::StrAppend(&text, "Start node ", options.node.value(),
                    " with its usual settings, including those for TLS and tokens, ",
                    is_alone ? "but with listen instead of" : "and with this",
                    " initial-cluster.\n");
  } else {
    absl::StrAppend(&text, is_alone ? "Start it: " : "", start, "\n");
  }
  if (is_alone) {
    text +=
        "Do not repeat this on other nodes, or each becomes its own cluster and runs every job. "
        "To restore onto several nodes, use --initial-cluster.\n"
        "Add other nodes on empty directories: see holdfast cluster add --help\n";
  }
  text += "Access tokens that you revoked after the backup work again, so revoke them again.\n";
  return text;
}

absl::Status RestoreCluster(const BackupArguments& arguments, CliContext* context) {
  NodeRestoreOptions options = {.data_dir = arguments.data_dir,
                                .node = NodeId(arguments.node_id),
                                .generation = arguments.generation,
                                .pushes = arguments.pushes()};
  ASSIGN_OR_RETURN(options.founders, ParseFounders(arguments.founders, options.node));
  const std::string& replicas = arguments.founders.replicas;
  if (replicas != "all") options.replicas = replicas == "3" ? 3 : 5;
  ASSIGN_OR_RETURN(std::vector<std::string> words, ActAsOwnerOf(arguments.data_dir));
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(arguments.path, arguments.access));
  ASSIGN_OR_RETURN(
      const std::vector<std::string> serve,
      RestoredStart(options, arguments.founders, arguments.config_file, reader.header()));
  words.emplace_back("holdfast");
  words.insert(words.end(), serve.begin(), serve.end());
  const std::string start = serve.empty() ? "" : ShellCommand(words);
  const auto run = [&](const BackupProgress& show) { return RestoreNode(options, &reader, show); };
  ASSIGN_OR_RETURN(const RestoredNode node, WithProgress("bytes restored", run));
  WarnIfNoCut(reader.header());
  if (IsNoCut(reader.header()) && reader.header().feature_level() >= kLevelOfWorkflows.value()) {
    WarnOfBackup(kWorkflowRepairAdvice);
  }
  nlohmann::json json = BackupJson(reader.header(), node.trailer, node.on_their_way);
  if (options.founders.empty()) {
    json["restored_cluster_id"] = node.cluster_id;
  } else {
    json["origin"] = node.origin;
    json["restored_shards"] = nlohmann::json::array();
    for (const ShardId shard : node.shards) json["restored_shards"].push_back(shard.value());
  }
  if (!node.paused_queues.empty()) json["paused_queues"] = node.paused_queues;
  WarnOfPausedPushes(node.paused_queues, "holdfast resume");
  PrintBackupResult(
      *context, json,
      absl::StrCat(BackupText(reader.header(), node.trailer, node.on_their_way), "\n",
                   StepsAfterRestore(options, node, start), "Then take a new backup.\n"));
  return absl::OkStatus();
}

// Reads the whole backup, so that damage or a mistyped name is found before anything is added.
absl::Status CheckChosenQueues(const BackupArguments& arguments, QueueCatalog* catalog) {
  std::error_code ignored;  // opening the file reports it
  if (arguments.path == "-" || std::filesystem::is_other(arguments.path, ignored)) {
    return absl::InvalidArgumentError("--queue reads the backup twice: save the stream to a file");
  }
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(arguments.path, arguments.access));
  RETURN_IF_ERROR(ReadWholeBackup(&reader, catalog).status());
  for (const std::string& name : arguments.queues) {
    if (catalog->Has(name)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the backup has no queue '", name, "': holdfast backup show --queues lists its queues"));
  }
  return absl::OkStatus();
}

void WarnOfLosses(const QueueRestorer::Counts& counts) {
  if (counts.batches > 0) {
    WarnOfBackup(
        absl::StrCat("restored batches count only the jobs that were pending or buried (batches: ",
                     counts.batches, ")"));
  }
  if (counts.batches_left_alone > 0) {
    WarnOfBackup(
        absl::StrCat("jobs are back without the follow-ups of their batch, because it has been "
                     "closed or its name is taken (batches: ",
                     counts.batches_left_alone, ")"));
  }
  if (counts.paused_groups > 0) {
    WarnOfBackup(
        absl::StrCat("groups that were paused are paused again; holdfast queue group resume ends "
                     "a pause (groups: ",
                     counts.paused_groups, ")"));
  }
  if (counts.were_pending > 0) {
    WarnOfBackup(absl::StrCat(
        "jobs that were pending will run, even if their transactions have rolled back (jobs: ",
        counts.were_pending, ")"));
  }
  if (counts.were_in_transit > 0) {
    WarnOfBackup(
        absl::StrCat("jobs that were in transit are added even if they have arrived since, so they "
                     "may run twice (jobs: ",
                     counts.were_in_transit, ")"));
  }
  if (counts.letters_buried > 0) {
    WarnOfBackup(
        absl::StrCat("jobs that were waiting to become dead letters stay buried; holdfast jobs "
                     "move can send them on (jobs: ",
                     counts.letters_buried, ")"));
  }
  if (counts.origins_lost > 0) {
    WarnOfBackup(absl::StrCat(
        "restored dead letters lose their origin, and follow-ups the counts of their batch (jobs: ",
        counts.origins_lost, ")"));
  }
}

void WarnOfPushLosses(const CliContext& context, const QueueRestorer::Counts& counts,
                      const PushRestorer& pushes) {
  WarnOfPausedPushes(pushes.paused_queues(), context.Pastable("holdfast resume"));
  if (counts.not_pushing > 0) {
    WarnOfBackup(absl::StrCat(
        "queues that have other options by now do not get their push settings back (queues: ",
        counts.not_pushing, ")"));
  }
  if (counts.statuses_lost > 0) {
    WarnOfBackup(absl::StrCat(
        "restored jobs lose their push statuses below feature level 10, so subscribers that had "
        "them get them again (jobs: ",
        counts.statuses_lost, ")"));
  }
}

// Warns of each count that is not 0, and adds it to `json`.
void ReportWorkflowLosses(const QueueRestorer::Counts& counts, nlohmann::json* json) {
  const auto report = [json](const char* key, uint64_t count, const char* text) {
    if (count == 0) return;
    (*json)[key] = count;
    WarnOfBackup(absl::StrCat(text, count, ")"));
  };
  report("skipped_workflows", counts.skipped_roots,
         "workflows are left out, because they cannot continue under new ids; "
         "--restart-workflows runs them again from the start (workflows: ");
  report("restarted_workflows", counts.restarted_roots,
         "restored workflows have lost their steps and messages, and run again from the start "
         "(workflows: ");
  report("skipped_children", counts.skipped_children,
         "children of workflows are left out; a parent that runs again adds new ones (jobs: ");
  report("skipped_workflow_messages", counts.skipped_messages,
         "results, cancels and cleanups that were on their way within workflows are left out "
         "(messages: ");
}

std::string GuardCodes() {
  std::string codes(kWarnJobWithoutGroup.code);  // a guard in some queues
  for (const WarningKind* const kind : AllWarningKinds()) {
    if (kind->is_guard) codes.append(",").append(kind->code);
  }
  return codes;
}

absl::Status RestoreQueues(const BackupArguments& arguments, CliContext* context) {
  QueueCatalog catalog;
  RETURN_IF_ERROR(CheckChosenQueues(arguments, &catalog));
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(arguments.path, arguments.access));
  WarnIfNoCut(reader.header());
  context->NeverRejectWarnings();  // it copies what was there, and must not stop halfway
  context->TakeOverWarnings(GuardCodes());
  ASSIGN_OR_RETURN(const v1::NodeInfo node, context->client().GetNodeInfo());
  PushRestorer pushes(&context->client(), arguments.pushes());
  QueueRestorer restorer(
      &context->client(), FeatureLevel(node.feature_level()), &catalog, &pushes,
      reader.header().cluster_id(), LogDuration::Micros(reader.header().wall_shift_micros()),
      {arguments.queues.begin(), arguments.queues.end()},
      arguments.restart_workflows ? RestoredRoots::kRestart : RestoredRoots::kSkip,
      arguments.round);
  absl::Status status = ReadWholeBackup(&reader, &restorer).status();
  if (status.ok()) status = restorer.Finish();
  const QueueRestorer::Counts& counts = restorer.counts();
  if (counts.restored_before > 0) {
    WarnOfBackup(absl::StrCat(
        "jobs that were restored before are not added again, even if they have left the queue. To "
        "get those back, including any that have run, repeat this with --round ",
        arguments.round + 1, " (jobs: ", counts.restored_before, ")"));
  }
  WarnOfLosses(counts);
  WarnOfPushLosses(*context, counts, pushes);
  for (const std::string& line : restorer.omissions().Describe(&context->client())) {
    WarnOfBackup(line);
  }
  for (const std::string& name : arguments.queues) {
    if (catalog.FinishedIn(name) == 0) continue;
    WarnOfBackup(
        absl::StrCat("the history of queue '", name,
                     "' is left out; only a restore with --data-dir keeps it (finished jobs: ",
                     catalog.FinishedIn(name), ")"));
  }
  nlohmann::json json = {{"restored", counts.restored},
                         {"restored_before", counts.restored_before},
                         {"still_there", counts.still_there},
                         {"expired", counts.expired}};
  ReportWorkflowLosses(counts, &json);
  if (counts.overridden_groups > 0) json["overridden_groups"] = counts.overridden_groups;
  if (!pushes.paused_queues().empty()) json["paused_queues"] = pushes.paused_queues();
  PrintBackupResult(
      *context, json,
      absl::StrCat(counts.restored, " restored, ", counts.restored_before, " restored before, ",
                   counts.still_there, " still there, ", counts.expired, " expired\n"));
  return status;
}

absl::Status RestoreBackup(const BackupArguments& arguments, CliContext* context) {
  if (!arguments.queues.empty()) return RestoreQueues(arguments, context);
  if (!arguments.data_dir.empty()) return RestoreCluster(arguments, context);
  return absl::InvalidArgumentError(
      "restore needs --data-dir DIR for a new cluster, or --queue NAME for a running one");
}

// The context takes each code for a node's. Errors without a reason come from this machine.
void ReportBackupFailure(const absl::Status& status, CliContext* context) {
  const bool is_local = DetailsOf(status).reason.empty();
  if (is_local && absl::IsInvalidArgument(status)) return context->Misuse(status);
  context->Fail(is_local && absl::IsUnknown(status) ? absl::InternalError(status.message())
                                                    : status);
}

void AddBackupKeyFileFlag(CLI::App* command, std::string* path) {
  command
      ->add_option("--backup-key-file", *path,
                   "A file or pipe with one key on each line: the first encrypts, and any decrypts")
      ->type_name("FILE")
      ->envname("HOLDFAST_BACKUP_KEY_FILE")
      // An unset shell variable must not turn encryption off.
      ->check([](const std::string& text) { return text.empty() ? "it is empty" : ""; });
}

void AddRestoreFlags(CLI::App* restore, BackupArguments* arguments) {
  CLI::Option* const data_dir =
      restore->add_option("--data-dir", arguments->data_dir,
                          "A new or empty directory for the first node of a new cluster");
  restore
      ->add_option("--config", arguments->config_file,
                   "That node's settings, to check them and to print its start command")
      ->type_name("FILE")
      ->needs(data_dir);
  restore->add_option("--node-id", arguments->node_id, "The id of that node")
      ->capture_default_str()
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}))
      ->needs(data_dir);
  restore
      ->add_option("--generation", arguments->generation,
                   "Rarely needed: each above 1 skips another 2^32 ids and tokens")
      ->capture_default_str()
      ->check(CLI::Range(1u, 1000u))
      ->needs(data_dir);
  restore
      ->add_option("--initial-cluster", arguments->founders.initial_cluster,
                   "Restore as one of these nodes: 1=HOST:PORT,2=HOST:PORT,... Run it on each")
      ->needs(data_dir);
  restore
      ->add_option("--replicas", arguments->founders.replicas,
                   "Keep each shard on 3 or 5 of those nodes, and restore only this node's share")
      ->capture_default_str()
      ->check(CLI::IsMember({"3", "5", "all"}))
      ->needs(data_dir);
  restore
      ->add_option("--zones", arguments->founders.zones,
                   "The zones over which --replicas spreads each shard: 1=a,2=b,...")
      ->needs(data_dir);
  restore
      ->add_option("--queue", arguments->queues,
                   "Add only these queues to the cluster at --endpoint; safe to run again")
      ->delimiter(',')
      ->excludes(data_dir);
  restore
      ->add_option("--round", arguments->round,
                   "Raise it to add restored jobs again, if they have left the queue since")
      ->capture_default_str()
      ->check(CLI::Range(1u, 100u))
      ->needs("--queue");
  restore->add_flag("--resume-pushing", arguments->resume_pushing,
                    "Let push queues call their URLs at once; default: they come back paused");
  restore
      ->add_flag("--restart-workflows", arguments->restart_workflows,
                 "Run workflows again from the start; default: they are left out")
      ->needs("--queue");
}

}  // namespace

void AddBackupCommands(CLI::App* app, CliContext* context) {
  CLI::App* const group = app->add_subcommand("backup", "Creates, checks and restores backups");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<BackupArguments>();
  const auto add = [&](const char* name, const char* help, const char* path_help, auto* run) {
    CLI::App* const command = group->add_subcommand(name, help);
    command->add_option("path", arguments->path, path_help)->required();
    // Not shared: CLI11 also applies the variable to the other commands, which would undo the flag.
    const auto key_file = std::make_shared<std::string>();
    AddBackupKeyFileFlag(command, key_file.get());
    if (run != CreateBackup) {
      command->add_flag("--allow-plain", arguments->access.allow_plain,
                        "Accept a backup that is not encrypted, although a key was given");
    }
    command->callback([arguments, key_file, context, run] {
      absl::StatusOr<std::vector<BackupKey>> keys = ReadBackupKeys(*key_file);
      if (!keys.ok()) return context->Misuse(keys.status());
      arguments->access.keys = *std::move(keys);
      const absl::Status status = run(*arguments, context);
      if (!status.ok()) ReportBackupFailure(status, context);
    });
    return command;
  };
  CLI::App* const create = add("create", "Backs up a running node or cluster",
                               "A new or empty directory, or - for standard output", CreateBackup);
  create->add_option("--rate", arguments->rate, "Bytes per second at most; 0: no limit")
      ->type_name("SIZE")
      ->capture_default_str();
  create
      ->add_option("--keep", arguments->keep,
                   "Add a time-stamped file to the directory, then delete all but the newest N")
      ->type_name("N")
      ->check(CLI::Range(1u, 100'000u));
  create->add_flag("--no-record", arguments->no_record,
                   "Leave the cluster's metric of the last backup as it is");
  AddStale(create, &arguments->stale);
  const char* const source = "A backup's directory, a file with a stream, or - for standard input";
  add("verify", "Reads a whole backup and checks it", source, VerifyBackup)
      ->add_flag("--record", arguments->record,
                 "Then report it to the cluster at --endpoint, for the metric of the last backup");
  add("show", "Describes a backup", source, ShowBackup)
      ->add_flag("--queues", arguments->list_queues, "List its queues; reads the whole backup");
  AddRestoreFlags(add("restore", "Makes a new cluster from a backup, or restores single queues",
                      source, RestoreBackup),
                  arguments.get());
  AddBackupKeyCommand(group, context);
}

}  // namespace holdfast
