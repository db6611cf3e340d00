#include "server/net/http2/message_reader.h"

#include <zlib.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "gtest/gtest.h"
#include "rpc/inflate.h"

namespace holdfast {
namespace {

using ReaderResult = MessageReader::Result;

constexpr size_t kReaderBytesMax = 100;

bool AlwaysRoom(size_t /*bytes*/) { return true; }

std::string Prefixed(char flag, const std::string& message) {
  const auto high = static_cast<char>(message.size() >> 8);
  return std::string{flag, 0, 0, high, static_cast<char>(message.size())} + message;
}

std::string Deflated(const std::string& text) {
  uLongf size = compressBound(text.size());
  std::string bytes(size, '\0');
  EXPECT_EQ(compress(reinterpret_cast<Bytef*>(bytes.data()), &size,
                     reinterpret_cast<const Bytef*>(text.data()), text.size()),
            Z_OK);
  return bytes.substr(0, size);
}

TEST(MessageReaderTest, AnySplitGivesTheSameMessagesAndSkipsAnOversizedOne) {
  const std::string stream = Prefixed(0, "one") + Prefixed(0, "") +
                             Prefixed(0, std::string(600, 'x')) + Prefixed(1, Deflated("zip")) +
                             Prefixed(1, Deflated(std::string(600, 'z'))) + Prefixed(0, "last");
  const std::vector<std::string> expected = {"3:one",
                                             "0:",
                                             "600:" + std::string(rpc::kOversizedHeadBytes, 'x'),
                                             "3:zip",
                                             "600:" + std::string(kReaderBytesMax + 1, 'z'),
                                             "4:last"};
  for (size_t piece = 1; piece <= stream.size(); ++piece) {
    MessageReader reader;
    reader.AllowCompression();
    std::vector<std::string> found;
    for (size_t at = 0; at < stream.size(); at += piece) {
      reader.Append(std::string_view(stream).substr(at, piece));
      rpc::Received message;
      for (; reader.Peek(kReaderBytesMax, AlwaysRoom, &message) == ReaderResult::kMessage;
           reader.Pop()) {
        found.push_back(std::to_string(message.size) + ":" + std::string(message.bytes));
      }
    }
    ASSERT_EQ(found, expected) << "in pieces of " << piece;
    ASSERT_EQ(reader.held_bytes(), 0u);
  }
}

TEST(MessageReaderTest, CompressedMessagesAreChecked) {
  const std::string fits = Deflated(std::string(kReaderBytesMax, 'x'));
  const struct {
    const char* name;
    std::string bytes;
    ReaderResult result;
  } cases[] = {
      {"at the limit", Prefixed(1, fits), ReaderResult::kMessage},
      {"one byte over", Prefixed(1, Deflated(std::string(kReaderBytesMax + 1, 'x'))),
       ReaderResult::kMessage},
      {"far over", Prefixed(1, Deflated(std::string(50'000, 'x'))), ReaderResult::kMessage},
      {"cut short", Prefixed(1, fits.substr(0, fits.size() - 1)), ReaderResult::kBadCompression},
      {"trailing byte", Prefixed(1, fits + "x"), ReaderResult::kBadCompression},
      {"not compressed", Prefixed(1, "plain"), ReaderResult::kBadCompression},
      {"empty", Prefixed(1, ""), ReaderResult::kBadCompression},
      {"unknown flag", Prefixed(2, fits), ReaderResult::kBadFlag},
  };
  for (const auto& each : cases) {
    MessageReader reader;
    reader.AllowCompression();
    reader.Append(each.bytes);
    rpc::Received message;
    EXPECT_EQ(reader.Peek(kReaderBytesMax, AlwaysRoom, &message), each.result) << each.name;
    EXPECT_LE(reader.held_bytes(), each.bytes.size() + rpc::kOversizedHeadBytes) << each.name;
  }
}

TEST(MessageReaderTest, MessageFarOverTheLimitHasItsHeadButNoExactSize) {
  Prng random(1);
  std::string noise(3000, '\0');
  for (char& byte : noise) byte = static_cast<char>(random.Next());
  for (const std::string& text : {noise, std::string(50'000, 'x')}) {
    MessageReader reader;
    reader.AllowCompression();
    reader.Append(Prefixed(1, Deflated(text)) + Prefixed(0, "next"));
    rpc::Received message;
    ASSERT_EQ(reader.Peek(kReaderBytesMax, AlwaysRoom, &message), ReaderResult::kMessage);
    // Decompression stops at the limit, which here is smaller than a head.
    EXPECT_EQ(message.bytes,
              text.substr(0, text == noise ? rpc::kOversizedHeadBytes : kReaderBytesMax + 1));
    EXPECT_GT(message.size, kReaderBytesMax);
    EXPECT_FALSE(message.is_size_exact);
    reader.Pop();
    ASSERT_EQ(reader.Peek(kReaderBytesMax, AlwaysRoom, &message), ReaderResult::kMessage);
    EXPECT_EQ(message.bytes, "next");
    EXPECT_TRUE(message.is_size_exact);
  }
}

TEST(MessageReaderTest, DecompressionAsksForRoomBeforeItGrows) {
  constexpr size_t kRoomBytes = 10'000;
  MessageReader reader;
  reader.AllowCompression();
  reader.Append(Prefixed(1, Deflated(std::string(50'000, 'x'))));
  rpc::Received message;
  const auto has_room = [](size_t bytes) { return bytes <= kRoomBytes; };
  EXPECT_EQ(reader.Peek(1 << 20, has_room, &message), ReaderResult::kNoRoom);
  EXPECT_LE(reader.held_bytes(), kRoomBytes);
}

}  // namespace
}  // namespace holdfast
