#include "cli/backup/key_command.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string>

#include "absl/status/status.h"
#include "base/errno_status.h"
#include "server/services/backup/backup_keys.h"

namespace holdfast {
namespace {

void PrintNewBackupKey(CliContext* context) {
  const BackupKey key = BackupKey::Draw();
  const std::string id = BackupKeyIdText(key.Id());
  if (context->json()) {
    context->PrintJson({{"key", key.Text()}, {"key_id", id}});
  } else {
    std::printf("%s\n", key.Text().c_str());
  }
  struct stat output = {};
  const bool is_file = fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode);
  // A backup must not outlast its key in a power cut.
  if (std::fflush(stdout) != 0 || (is_file && fsync(STDOUT_FILENO) != 0 && errno != EINVAL)) {
    return context->Fail(absl::InternalError(ErrnoStatus(errno, "cannot write the key").message()));
  }
  std::fprintf(stderr,
               "holdfast: the key's id is %s. Keep a copy outside the cluster: a lost key loses "
               "its backups\n",
               id.c_str());
  if (is_file && (output.st_mode & (S_IRGRP | S_IROTH)) != 0) {
    std::fputs("holdfast: warning: other users can read the key's file: run chmod 600 on it\n",
               stderr);
  }
}

}  // namespace

void AddBackupKeyCommand(CLI::App* group, CliContext* context) {
  group->add_subcommand("key", "Prints a new key for --backup-key-file")->callback([context] {
    PrintNewBackupKey(context);
  });
}

}  // namespace holdfast
