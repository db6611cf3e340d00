#include "server/services/push/answer_secrets.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/url.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

constexpr size_t kExaminedAnswerBytesMax = 2048;
constexpr size_t kEchoBytesMin = 4;
// A shorter secret counts only as a whole word.
constexpr size_t kEchoInWordBytesMin = 8;
// This many consecutive bytes of a secret count as an echo, whatever surrounds them.
constexpr size_t kEchoRunBytes = 12;
constexpr size_t kEchoEscapeBytesMax = 12;
constexpr int kEchoEscapeDepthMax = 4;

// --- Escapes.

struct EchoEscape {
  size_t bytes = 0;  // 0: the text does not begin with an escape
  std::string value = {};
};

std::optional<uint32_t> EchoNumber(std::string_view digits, int base) {
  uint32_t number = 0;
  const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), number, base);
  if (read.ec != std::errc() || read.ptr != digits.data() + digits.size()) return std::nullopt;
  return number;
}

// The number in the `count` hexadecimal digits after `mark`.
std::optional<uint32_t> EchoHexAfter(std::string_view text, std::string_view mark, size_t count) {
  if (!text.starts_with(mark) || text.size() < mark.size() + count) return std::nullopt;
  return EchoNumber(text.substr(mark.size(), count), 16);
}

EchoEscape EchoCharacter(size_t bytes, std::optional<uint32_t> code) {
  if (!code.has_value() || *code > 0x10ffff || (*code >= 0xd800 && *code < 0xe000)) return {};
  EchoEscape escape = {.bytes = bytes};
  AppendUtf8(*code, &escape.value);
  return escape;
}

EchoEscape ReadEchoByte(std::string_view text, std::string_view mark) {
  const std::optional<uint32_t> byte = EchoHexAfter(text, mark, 2);
  if (!byte.has_value()) return {};
  return {.bytes = mark.size() + 2, .value = std::string(1, static_cast<char>(*byte))};
}

EchoEscape ReadEchoEntity(std::string_view text) {
  constexpr std::pair<std::string_view, char> kEntities[] = {
      {"amp", '&'}, {"lt", '<'},     {"gt", '>'},    {"quot", '"'},  {"apos", '\''},
      {"sol", '/'}, {"equals", '='}, {"quest", '?'}, {"colon", ':'}, {"plus", '+'}};
  const size_t end = text.substr(0, kEchoEscapeBytesMax).find(';');
  if (end == std::string_view::npos) return {};
  const std::string_view name = text.substr(1, end - 1);
  if (name.starts_with("#x") || name.starts_with("#X")) {
    return EchoCharacter(end + 1, EchoNumber(name.substr(2), 16));
  }
  if (name.starts_with('#')) return EchoCharacter(end + 1, EchoNumber(name.substr(1), 10));
  for (const auto& [known, value] : kEntities) {
    if (name == known) return {.bytes = end + 1, .value = std::string(1, value)};
  }
  return {};
}

EchoEscape ReadEchoBackslash(std::string_view text) {
  if (const std::optional<uint32_t> code = EchoHexAfter(text, "\\u", 4)) {
    const uint32_t low = EchoHexAfter(text.substr(6), "\\u", 4).value_or(0);
    if (*code >> 10 != 0x36 || low >> 10 != 0x37) return EchoCharacter(6, code);
    return EchoCharacter(12, 0x10000 + ((*code & 0x3ff) << 10) + (low & 0x3ff));
  }
  if (text.size() < 2 || text[1] == 'x') return ReadEchoByte(text, "\\x");
  if (text[1] == 'n' || text[1] == 'r' || text[1] == 't') return {.bytes = 2, .value = " "};
  if (!absl::ascii_ispunct(static_cast<unsigned char>(text[1]))) return {};
  return {.bytes = 2, .value = std::string(1, text[1])};
}

EchoEscape ReadEchoEscape(std::string_view text) {
  if (text.front() == '%') return ReadEchoByte(text, "%");
  if (text.front() == '&') return ReadEchoEntity(text);
  return text.front() == '\\' ? ReadEchoBackslash(text) : EchoEscape();
}

// Text without escapes and capitals, in which all spellings of a secret are equal.
struct PlainEcho {
  std::string text = {};
  // Where each byte begins in the original, and lastly the original's size.
  std::vector<size_t> origins = {};
};

PlainEcho PlainEchoOf(std::string_view original) {
  PlainEcho plain = {.text = std::string(original)};
  for (size_t at = 0; at <= original.size(); ++at) plain.origins.push_back(at);
  for (int depth = 0; depth < kEchoEscapeDepthMax; ++depth) {
    if (plain.text.find_first_of("%&\\") == std::string::npos) break;
    PlainEcho next;
    for (size_t at = 0; at < plain.text.size();) {
      EchoEscape escape = ReadEchoEscape(std::string_view(plain.text).substr(at));
      if (escape.bytes == 0) escape = {.bytes = 1, .value = std::string(1, plain.text[at])};
      next.text += escape.value;
      next.origins.resize(next.text.size(), plain.origins[at]);
      at += escape.bytes;
    }
    next.origins.push_back(original.size());
    if (next.text.size() == plain.text.size()) break;
    plain = std::move(next);
  }
  absl::AsciiStrToLower(&plain.text);
  // Forms write a space as a plus sign.
  std::ranges::replace(plain.text, '+', ' ');
  std::ranges::replace(plain.text, '\t', ' ');
  return plain;
}

// --- The secrets.

std::vector<std::string_view> EchoPieces(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> pieces;
  for (size_t at = 0; at < text.size();) {
    const size_t end = std::min(text.find_first_of(separators, at), text.size());
    pieces.push_back(text.substr(at, end - at));
    at = end + 1;
  }
  return pieces;
}

// As the header Authorization has them, without the padding.
std::string EncodedEchoCredentials(std::string_view credentials) {
  std::string decoded;
  for (size_t at = 0; at < credentials.size();) {
    const EchoEscape escape = ReadEchoByte(credentials.substr(at), "%");
    decoded += escape.bytes == 0 ? credentials[at] : escape.value.front();
    at += std::max<size_t>(escape.bytes, 1);
  }
  if (credentials.find(':') == std::string_view::npos) decoded += ':';
  const std::string encoded = absl::Base64Escape(decoded);
  return encoded.substr(0, encoded.find('='));
}

// In plain form.
std::vector<std::string> EchoSecretsOf(const PushSubscriber& subscriber) {
  std::vector<std::string> secrets;
  const auto add = [&secrets](std::string_view secret) {
    std::string plain = PlainEchoOf(secret).text;
    if (plain.size() >= kEchoBytesMin) secrets.push_back(std::move(plain));
  };
  const auto add_with_keys = [&add](std::string_view whole, std::string_view separators) {
    add(whole);
    for (const std::string_view piece : EchoPieces(whole, separators)) {
      if (LooksLikeKey(piece)) add(piece);
    }
  };
  const UrlParts url = SplitUrl(subscriber.url);
  // A redirect may add or remove the last slash.
  add_with_keys(url.path.substr(0, url.path.find_last_not_of('/') + 1), "/;=");
  for (const std::string_view parameter : EchoPieces(url.query, "?&")) {
    add(parameter);
    add(parameter.substr(parameter.find('=') + 1));
  }
  if (!url.credentials().empty()) {
    add(url.credentials());
    for (const std::string_view piece : EchoPieces(url.credentials(), ":")) add(piece);
    add(EncodedEchoCredentials(url.credentials()));
  }
  for (const PushHeader& header : subscriber.headers) {
    if (absl::EqualsIgnoreCase(header.name, "content-type") ||
        absl::EqualsIgnoreCase(header.name, "accept")) {
      continue;
    }
    const std::string_view value = header.value;
    // The first word of "Bearer TOKEN" is no secret, and error messages often have it.
    const bool has_scheme = absl::EqualsIgnoreCase(header.name, "authorization");
    add_with_keys(has_scheme ? value.substr(value.find(' ') + 1) : value, " \t,;=\"");
  }
  return secrets;
}

// --- The search.

// Marks the bytes of a plain text that repeat secrets.
class EchoMarks {
 public:
  explicit EchoMarks(std::string_view text) : text_(text), marks_(text.size(), false) {}

  void MarkRuns(const std::vector<std::string>& secrets) {
    absl::flat_hash_map<std::string_view, bool> is_secret;
    for (size_t at = 0; at + kEchoRunBytes <= text_.size(); ++at) {
      is_secret[text_.substr(at, kEchoRunBytes)] = false;
    }
    for (const std::string_view secret : secrets) {
      for (size_t at = 0; at + kEchoRunBytes <= secret.size(); ++at) {
        const auto found = is_secret.find(secret.substr(at, kEchoRunBytes));
        if (found != is_secret.end()) found->second = true;
      }
    }
    for (size_t at = 0; at + kEchoRunBytes <= text_.size(); ++at) {
      if (is_secret[text_.substr(at, kEchoRunBytes)]) Mark(at, at + kEchoRunBytes);
    }
  }

  void MarkShort(std::string_view secret) {
    for (size_t at = text_.find(secret); at != std::string_view::npos;
         at = text_.find(secret, at + 1)) {
      const size_t end = at + secret.size();
      const bool is_word = !IsInsideWord(at) && !IsInsideWord(end);
      if (is_word || secret.size() >= kEchoInWordBytesMin) Mark(at, end);
    }
  }

  // Marks a start of `secret` at the end of the text, where the cut may also have split an escape.
  void MarkCutOff(std::string_view secret) {
    const size_t tail = text_.size() - std::min(text_.size(), kEchoEscapeBytesMax);
    for (size_t end = tail; end <= text_.size(); ++end) {
      if (end < text_.size() && text_[end] != '%' && text_[end] != '&' && text_[end] != '\\') {
        continue;
      }
      // MarkRuns has found a longer piece, but not the rest of an escape after it.
      if (end > 0 && end < text_.size() && marks_[end - 1]) return Mark(end, text_.size());
      for (size_t bytes = std::min({secret.size(), end, kEchoRunBytes}); bytes > 1; --bytes) {
        if (secret.starts_with(text_.substr(end - bytes, bytes))) Mark(end - bytes, text_.size());
      }
    }
  }

  bool IsMarked(size_t at) const { return marks_[at]; }

 private:
  // Whether the bytes on both sides of this position are letters or digits.
  bool IsInsideWord(size_t at) const {
    return at > 0 && at < text_.size() &&
           std::ranges::all_of(text_.substr(at - 1, 2), absl::ascii_isalnum);
  }

  void Mark(size_t begin, size_t end) {
    for (size_t at = begin; at < end; ++at) marks_[at] = true;
  }

  const std::string_view text_;
  std::vector<bool> marks_;
};

}  // namespace

void HideSubscriberSecrets(const PushSubscriber& subscriber, PushAnswer* answer) {
  if (answer->text.size() > kExaminedAnswerBytesMax) {
    answer->text.resize(kExaminedAnswerBytesMax);
    answer->is_cut = true;
  }
  if (answer->text.empty()) return;
  const std::vector<std::string> secrets = EchoSecretsOf(subscriber);
  if (secrets.empty()) return;
  const PlainEcho plain = PlainEchoOf(answer->text);
  EchoMarks marks(plain.text);
  marks.MarkRuns(secrets);
  for (const std::string& secret : secrets) {
    if (secret.size() < kEchoRunBytes) marks.MarkShort(secret);
    if (answer->is_cut) marks.MarkCutOff(secret);
  }
  std::string shown;
  for (size_t at = 0; at < plain.text.size(); ++at) {
    if (!marks.IsMarked(at)) {
      shown.append(answer->text, plain.origins[at], plain.origins[at + 1] - plain.origins[at]);
    } else if (at == 0 || !marks.IsMarked(at - 1)) {
      shown += "(hidden)";
    }
  }
  answer->text = std::move(shown);
}

}  // namespace holdfast
