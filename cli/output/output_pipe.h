// A pipe that passes a command's output on to one of this process's descriptors, and keeps its end.
//
// It reads only as fast as the target takes the bytes, so a slow reader slows the command down, as
// it would without the pipe. Lines of up to 4 KiB that several pipes pass to one target stay whole.
//
// Bounds: twice `tail_bytes_max`, and 8 KiB. Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_OUTPUT_OUTPUT_PIPE_H_
#define HOLDFAST_CLI_OUTPUT_OUTPUT_PIPE_H_

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace holdfast {

// How the first line of a MarkedTail() begins if the output was cut.
inline constexpr std::string_view kCutOutputMark = "[holdfast: cut to the end of ";

// Does nothing until Open().
class OutputPipe {
 public:
  OutputPipe() = default;
  OutputPipe(const OutputPipe&) = delete;
  OutputPipe& operator=(const OutputPipe&) = delete;
  ~OutputPipe();

  // False: see errno.
  bool Open(int target, size_t tail_bytes_max);
  // -1 until Open(). The write end stays open here too, so poll() never spins on a pipe that the
  // command has closed.
  int read_end() const { return ends_[0]; }
  int write_end() const { return ends_[1]; }

  // Copies what is there now, at most 64 KiB. Returns if the target takes nothing for 100 ms.
  void Copy();
  // Call it when the command has ended. Closes the write end, and copies what the command wrote
  // and what its children write within 200 ms. False: the target was full, and `should_end` said to
  // give up.
  bool Finish(const std::function<bool()>& should_end);
  // After Finish: whether other processes still have the pipe, or have written more to it.
  bool IsInUse() const;

  // The last `tail_bytes_max` bytes. If earlier ones are cut, so is the rest of a UTF-8 character.
  std::string Tail() const;
  // The same, but output that is cut begins with a line that says so, within `tail_bytes_max`.
  // REQUIRES: that is at least 100, or the pipe was never opened.
  std::string MarkedTail() const;
  // The errno of the first write to the target that failed, or 0. Later output is dropped.
  int write_error() const { return write_error_; }

 private:
  // Moves at most 4 KiB. False: the pipe is empty, or the target is full.
  bool CopyPiece(size_t read_bytes_max);
  // REQUIRES: `tail_` has that many bytes.
  std::string_view LastBytes(size_t bytes_max) const;

  int ends_[2] = {-1, -1};
  int target_ = -1;
  int write_error_ = 0;
  size_t tail_bytes_max_ = 0;
  size_t read_bytes_ = 0;
  std::string unwritten_;
  std::string tail_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_OUTPUT_OUTPUT_PIPE_H_
