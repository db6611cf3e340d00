// One log entry: {version, log time, count, commands}, or a part of one large command. Layout:
// FORMAT.md, "Entry".
//
// The entry is built once, as one contiguous buffer that is then shared by the log write, the
// apply and, for payloads that are not stored yet, the dirty overlay.
//
// Thread-safety: functions without state; an EntryReader is thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_ENTRY_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_ENTRY_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "base/types.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {

inline constexpr uint8_t kEntryVersion = 1;
inline constexpr uint8_t kPartEntryVersion = 2;
inline constexpr size_t kCommandsPerEntryMax = 1 << 20;
// The largest command that is logged in parts. A whole entry has the same limit.
inline constexpr size_t kSplitCommandBytesMax = 80 << 20;

using EntryBuffer = std::shared_ptr<const std::string>;

// What one command of `command_bytes` bytes adds to an entry, for keeping entries within a bound.
size_t EntryCost(size_t command_bytes);

// The entry's bytes: one allocation, one copy of each command.
// REQUIRES: at most kCommandsPerEntryMax commands, each made by an encoder of command_codec.h and
// smaller than 4 GiB.
EntryBuffer BuildEntry(LogTime log_time, absl::Span<const std::string_view> commands);
EntryBuffer BuildEntry(LogTime log_time, absl::Span<const std::string> commands);

// The bytes [offset, offset + bytes.size()) of a command.
struct CommandPart {
  size_t command_bytes = 0;  // at most kSplitCommandBytesMax
  size_t offset = 0;
  std::string_view bytes;  // not empty

  bool is_last() const { return offset + bytes.size() == command_bytes; }
};
EntryBuffer BuildPartEntry(LogTime log_time, const CommandPart& part);

// Puts the parts of a command together again.
class PartJoiner {
 public:
  // Returns an entry with the whole command at `log_time` if `part` is the last one, else nullptr.
  // DataLoss: it does not continue the parts before it.
  absl::StatusOr<EntryBuffer> Add(LogTime log_time, const CommandPart& part);
  // A command has begun and is not complete.
  bool is_open() const { return !entry_.empty(); }
  // The parts so far, as one entry with a part. REQUIRES: is_open().
  std::string Save() const;
  // Continues after such parts. DataLoss: they are something else. REQUIRES: !is_open().
  absl::Status Load(std::string_view saved);
  // Forgets the command.
  void Drop() { std::string().swap(entry_); }

 private:
  std::string entry_;
  size_t command_bytes_ = 0;
};

// Walks the commands of an entry.
//
//   ASSIGN_OR_RETURN(EntryReader reader, EntryReader::Open(*entry));
//   DecodedCommand command;
//   while (!reader.done()) { RETURN_IF_ERROR(reader.Next(&command)); ... }
class EntryReader {
 public:
  // Checks version, count and the framing of all commands (not yet the commands themselves).
  // DataLoss, with the offset, if they are wrong. The reader and what it gives point into `bytes`.
  static absl::StatusOr<EntryReader> Open(std::string_view bytes);

  LogTime log_time() const { return log_time_; }
  // Commands in the entry, read or not.
  uint32_t count() const { return count_; }
  bool done() const { return read_ == count_; }
  // An entry with a part has no commands.
  const std::optional<CommandPart>& part() const { return part_; }

  // Decodes the next command. Errors of DecodeCommand, with the command's number; the reader must
  // not be used further then. REQUIRES: !done().
  absl::Status Next(DecodedCommand* out);
  // The next command's bytes, undecoded. REQUIRES: !done().
  std::string_view NextBytes();
  // The size of the command that was read last.
  size_t last_bytes() const { return last_bytes_; }

 private:
  EntryReader(LogTime log_time, uint32_t count, std::string_view rest)
      : log_time_(log_time), count_(count), rest_(rest) {}

  LogTime log_time_;
  uint32_t count_;
  uint32_t read_ = 0;
  size_t last_bytes_ = 0;
  std::string_view rest_;
  std::optional<CommandPart> part_;
};

// Every command of the entry only begins leases or prolongs them: Reserve, ReserveJob, Touch.
// False of bytes that are no entry, and of one without commands.
bool OnlyLeases(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_ENTRY_CODEC_H_
