// Writes a .tar.gz archive (POSIX ustar) as a stream, so it needs neither a disk nor much memory.
//
// The first error is kept, and later calls do nothing.
//
// Thread-safety: thread-compatible. Ownership: the caller closes the descriptor.

#ifndef HOLDFAST_CLI_SUPPORT_TAR_WRITER_H_
#define HOLDFAST_CLI_SUPPORT_TAR_WRITER_H_

#include <archive.h>

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace holdfast {

class TarWriter {
 public:
  // All files get the time `modified`. Nothing is written before the first Add.
  TarWriter(int fd, absl::Time modified);
  ~TarWriter();
  TarWriter(const TarWriter&) = delete;
  TarWriter& operator=(const TarWriter&) = delete;

  // Adds a file with mode 0600. The path is ASCII, and has less than 100 bytes.
  void Add(const std::string& path, std::string_view content);
  // Ends the archive. Errors: those of base/errno_status.h.
  absl::Status Finish();

 private:
  // Keeps libarchive's latest error, unless `succeeded`.
  void Expect(bool succeeded);

  const int fd_;
  const absl::Time modified_;
  archive* const archive_;
  bool is_open_ = false;
  absl::Status status_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SUPPORT_TAR_WRITER_H_
