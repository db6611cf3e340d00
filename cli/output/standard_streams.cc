#include "cli/output/standard_streams.h"

#include <fcntl.h>
#include <unistd.h>

#include <initializer_list>

namespace holdfast {

void OccupyClosedStreams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(stream, F_GETFD) >= 0) continue;
    // open() takes the lowest free number, which is `stream`. A chroot may have no /dev/null.
    if (open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY) < 0) open("/", O_PATH);
  }
}

void DiscardUnwritableStreams() {
  for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
    if ((fcntl(stream, F_GETFL) & O_ACCMODE) != O_RDONLY) continue;
    const int sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (sink < 0) return;
    dup2(sink, stream);
    close(sink);
  }
}

}  // namespace holdfast
