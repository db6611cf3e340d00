// Keeps the jobs on disk from other users of the machine: folders have mode 0700, files 0600.
//
// Thread-safety: not thread-safe; for the start of a process. The process has one umask.

#ifndef HOLDFAST_BASE_PRIVATE_FILES_H_
#define HOLDFAST_BASE_PRIVATE_FILES_H_

#include <sys/types.h>

#include <string>

#include "absl/status/status.h"

namespace holdfast {

// Everything that the process creates from now on is its user's alone, RocksDB's files included.
void CreatePrivateFiles();

// `mode` as files have it that are meant for others, such as sockets: without the bits of the umask
// that the process was started with.
mode_t ModeForOthers(mode_t mode);

// Takes the rights of others and of the group from the data directory and from all in it that
// `user` owns. Errors: FAILED_PRECONDITION if `user` does not own the directory, which then stays
// as it is; those of base/errno_status.h, the first one after everything else was done.
absl::Status MakePrivate(const std::string& directory, uid_t user);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_PRIVATE_FILES_H_
