#include "server/engine/codec/entry_codec.h"

#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

constexpr size_t kHeaderBytes = 1 + 8 + 4;
constexpr size_t kLengthBytes = 4;
// Where an entry's first command, or its part, begins.
constexpr size_t kCommandOffset = kHeaderBytes + kLengthBytes;

absl::Status Malformed(std::string_view bytes, const std::string& what) {
  return absl::DataLossError("entry of " + std::to_string(bytes.size()) + " bytes: " + what);
}

uint32_t LengthAt(std::string_view bytes) {
  uint32_t length = 0;
  CHECK(ByteReader(bytes).Fixed32(&length));
  return length;
}

void PutEntryHeader(std::string* out, LogTime log_time, size_t commands) {
  PutFixed8(out, kEntryVersion);
  PutFixed64(out, log_time.micros());
  PutFixed32(out, static_cast<uint32_t>(commands));
}

bool IsValidPart(const CommandPart& part) {
  return part.command_bytes <= kSplitCommandBytesMax && !part.bytes.empty() &&
         part.offset + part.bytes.size() <= part.command_bytes;
}

std::string EncodePart(LogTime log_time, const CommandPart& part) {
  CHECK(IsValidPart(part));
  std::string entry;
  entry.reserve(kCommandOffset + part.bytes.size());
  PutFixed8(&entry, kPartEntryVersion);
  PutFixed64(&entry, log_time.micros());
  PutFixed32(&entry, static_cast<uint32_t>(part.command_bytes));
  PutFixed32(&entry, static_cast<uint32_t>(part.offset));
  entry.append(part.bytes);
  return entry;
}

template <class String>
EntryBuffer Build(LogTime log_time, absl::Span<const String> commands) {
  CHECK_LE(commands.size(), kCommandsPerEntryMax);
  size_t size = kHeaderBytes;
  for (const String& command : commands) {
    CHECK_LE(command.size(), UINT32_MAX);
    size += EntryCost(command.size());
  }
  auto entry = std::make_shared<std::string>();
  entry->reserve(size);
  PutEntryHeader(entry.get(), log_time, commands.size());
  for (const String& command : commands) {
    PutFixed32(entry.get(), static_cast<uint32_t>(command.size()));
    entry->append(command);
  }
  CHECK_EQ(entry->size(), size);
  return entry;
}

}  // namespace

size_t EntryCost(size_t command_bytes) { return kLengthBytes + command_bytes; }

EntryBuffer BuildEntry(LogTime log_time, absl::Span<const std::string_view> commands) {
  return Build(log_time, commands);
}
EntryBuffer BuildEntry(LogTime log_time, absl::Span<const std::string> commands) {
  return Build(log_time, commands);
}

EntryBuffer BuildPartEntry(LogTime log_time, const CommandPart& part) {
  return std::make_shared<const std::string>(EncodePart(log_time, part));
}

std::string PartJoiner::Save() const {
  const std::string_view bytes = std::string_view(entry_).substr(kCommandOffset);
  return EncodePart(LogTime(), {.command_bytes = command_bytes_, .offset = 0, .bytes = bytes});
}

absl::Status PartJoiner::Load(std::string_view saved) {
  ASSIGN_OR_RETURN(const EntryReader reader, EntryReader::Open(saved));
  if (!reader.part().has_value() || reader.part()->is_last()) {
    return Malformed(saved, "it is not the beginning of a command");
  }
  return Add(LogTime(), *reader.part()).status();
}

absl::StatusOr<EntryBuffer> PartJoiner::Add(LogTime log_time, const CommandPart& part) {
  if (!is_open() && part.offset == 0) {
    command_bytes_ = part.command_bytes;
    entry_.reserve(kCommandOffset + command_bytes_);
    entry_.resize(kCommandOffset);
  }
  if (part.command_bytes != command_bytes_ || kCommandOffset + part.offset != entry_.size()) {
    return absl::DataLossError("the part at byte " + std::to_string(part.offset) +
                               " of a command does not continue the entries before it");
  }
  entry_.append(part.bytes);
  if (!part.is_last()) return EntryBuffer();
  std::string head;
  PutEntryHeader(&head, log_time, 1);
  PutFixed32(&head, static_cast<uint32_t>(command_bytes_));
  head.copy(entry_.data(), head.size());
  return std::make_shared<const std::string>(std::exchange(entry_, {}));
}

absl::StatusOr<EntryReader> EntryReader::Open(std::string_view bytes) {
  ByteReader in(bytes);
  uint8_t version = 0;
  uint64_t micros = 0;
  uint32_t count = 0;
  if (!in.Fixed8(&version)) return Malformed(bytes, "empty");
  if (version != kEntryVersion && version != kPartEntryVersion) {
    return Malformed(bytes, "version " + std::to_string(version) + " is not known");
  }
  if (!in.Fixed64(&micros) || !in.Fixed32(&count)) return Malformed(bytes, "header is cut");
  if (version == kPartEntryVersion) {
    uint32_t offset = 0;
    if (!in.Fixed32(&offset)) return Malformed(bytes, "header is cut");
    EntryReader reader(LogTime::FromMicros(micros), 0, {});
    reader.part_ = {
        .command_bytes = count, .offset = offset, .bytes = bytes.substr(kCommandOffset)};
    if (!IsValidPart(*reader.part_)) return Malformed(bytes, "the part does not fit its command");
    return reader;
  }
  if (count > kCommandsPerEntryMax) {
    return Malformed(bytes, std::to_string(count) + " commands are too many");
  }
  for (uint32_t i = 0; i < count; ++i) {
    uint32_t length = 0;
    std::string_view command;
    if (!in.Fixed32(&length) || !in.Skip(length, &command)) {
      return Malformed(bytes, "command " + std::to_string(i) + " is cut");
    }
  }
  if (!in.Done()) {
    return Malformed(bytes, std::to_string(in.remaining()) + " bytes after the last command");
  }
  return EntryReader(LogTime::FromMicros(micros), count, bytes.substr(kHeaderBytes));
}

std::string_view EntryReader::NextBytes() {
  CHECK(!done());
  const std::string_view command = rest_.substr(kLengthBytes, LengthAt(rest_));
  rest_.remove_prefix(EntryCost(command.size()));
  ++read_;
  last_bytes_ = command.size();
  return command;
}

absl::Status EntryReader::Next(DecodedCommand* out) {
  const absl::Status status = DecodeCommand(NextBytes(), out);
  if (status.ok()) return status;
  return absl::Status(status.code(), "command " + std::to_string(read_ - 1) + " of " +
                                         std::to_string(count_) + ": " +
                                         std::string(status.message()));
}

bool OnlyLeases(std::string_view bytes) {
  absl::StatusOr<EntryReader> reader = EntryReader::Open(bytes);
  if (!reader.ok() || reader->done()) return false;
  while (!reader->done()) {
    const std::string_view command = reader->NextBytes();
    if (command.empty()) return false;
    switch (static_cast<CommandKind>(command[0])) {
      case CommandKind::kReserve:
      case CommandKind::kReserveJob:
      case CommandKind::kTouch:
        break;
      default:
        return false;
    }
  }
  return true;
}

}  // namespace holdfast
