#include "cli/support/tar_writer.h"

#include <archive.h>
#include <archive_entry.h>

#include <cerrno>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/errno_status.h"

namespace holdfast {

TarWriter::TarWriter(int fd, absl::Time modified)
    : fd_(fd), modified_(modified), archive_(archive_write_new()) {}

TarWriter::~TarWriter() { archive_write_free(archive_); }

void TarWriter::Add(const std::string& path, std::string_view content) {
  if (!std::exchange(is_open_, true)) {
    // Without blocks, no padding follows the gzip stream.
    Expect(archive_write_set_format_ustar(archive_) == ARCHIVE_OK &&
           archive_write_add_filter_gzip(archive_) == ARCHIVE_OK &&
           archive_write_set_bytes_per_block(archive_, 0) == ARCHIVE_OK &&
           archive_write_open_fd(archive_, fd_) == ARCHIVE_OK);
  }
  if (!status_.ok()) return;
  const std::unique_ptr<archive_entry, decltype(&archive_entry_free)> entry(archive_entry_new(),
                                                                            &archive_entry_free);
  const auto size = static_cast<la_ssize_t>(content.size());
  archive_entry_set_pathname(entry.get(), path.c_str());
  archive_entry_set_mode(entry.get(), AE_IFREG | 0600);
  archive_entry_set_size(entry.get(), size);
  archive_entry_set_mtime(entry.get(), absl::ToTimeT(modified_), 0);
  Expect(archive_write_header(archive_, entry.get()) == ARCHIVE_OK &&
         archive_write_data(archive_, content.data(), content.size()) == size);
}

absl::Status TarWriter::Finish() {
  if (status_.ok()) Expect(archive_write_close(archive_) == ARCHIVE_OK);
  return status_;
}

void TarWriter::Expect(bool succeeded) {
  if (succeeded) return;
  const int error = archive_errno(archive_);
  status_ = ErrnoStatus(error > 0 ? error : EIO, "could not write the bundle");
}

}  // namespace holdfast
