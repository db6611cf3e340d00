#include "server/config/config_file.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <sstream>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/text_lines.h"

namespace holdfast {
namespace {

constexpr char kBlanks[] = " \t\v\f\r";

// Without the blanks around it: also those that word processors and web pages put there.
std::string Stripped(const std::string& text) {
  constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
  std::string_view rest = text;
  for (size_t before = 0; before != rest.size();) {
    before = rest.size();
    const size_t first = rest.find_first_not_of(kBlanks);
    if (first == std::string_view::npos) return "";
    rest = rest.substr(first, rest.find_last_not_of(kBlanks) + 1 - first);
    if (rest.starts_with(kNoBreakSpace)) rest.remove_prefix(kNoBreakSpace.size());
    if (rest.ends_with(kNoBreakSpace)) rest.remove_suffix(kNoBreakSpace.size());
  }
  return std::string(rest);
}

absl::Status WrongSetting(const std::string& why) { return absl::InvalidArgumentError(why); }

// "listen" of `Listen`, `"listen"`, `--listen` and HOLDFAST_LISTEN, which all have always worked.
std::string SettingKeyOf(std::string text) {
  CLI::detail::remove_quotes(text);
  std::string key = absl::AsciiStrToLower(text);
  std::replace(key.begin(), key.end(), '_', '-');
  for (const std::string_view prefix : {"--", "holdfast-"}) {
    while (key.starts_with(prefix)) key.erase(0, prefix.size());
  }
  return key;
}

bool IsKey(const std::string& key) {
  return absl::ascii_isalnum(static_cast<unsigned char>(key[0])) &&
         std::all_of(key.begin(), key.end(),
                     [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-'; });
}

// A line in brackets. There was one section whose name changed nothing.
absl::Status CheckSection(const std::string& line) {
  const std::string name = absl::AsciiStrToLower(line);
  if (name == "[default]" || name == "[[default]]") return absl::OkStatus();
  return WrongSetting(absl::StrCat("sections are not supported: remove ", Printable(line)));
}

// Where a comment begins behind the first `from` bytes: at a '#' after a blank. Or npos.
size_t CommentAt(const std::string& text, size_t from) {
  for (size_t at = text.find('#', from); at != std::string::npos; at = text.find('#', at + 1)) {
    if (at > 0 && std::string_view(kBlanks).find(text[at - 1]) != std::string_view::npos) return at;
  }
  return std::string::npos;
}

absl::StatusOr<std::string> QuotedValue(const std::string& text) {
  const size_t end = text.find(text[0], 1);
  if (end == std::string::npos) return WrongSetting("the closing quote is missing");
  const std::string rest = Stripped(text.substr(end + 1));
  if (!rest.empty() && rest[0] != '#') {
    return WrongSetting("quotes must enclose the whole value, and the value must not contain them");
  }
  return text.substr(1, end - 1);
}

// Of [a, b], also where it goes on in further lines; [::1]:7400 is none.
bool IsList(const std::string& text) {
  return text[0] == '[' && (text.back() == ']' || text.find(']') == std::string::npos ||
                            text.find_first_of("\"'") == 1);
}

absl::StatusOr<std::string> ValueOf(const std::string& text, bool holds_text) {
  if (text.empty() || text[0] == '#') {
    return WrongSetting("the value is missing; to use the default, remove the line");
  }
  if (text[0] == '"' || text[0] == '\'') return QuotedValue(text);
  if (text[0] == '`') return WrongSetting("write the value without `");
  const size_t comment = CommentAt(text, 0);
  if (comment != std::string::npos && holds_text) {
    return WrongSetting(
        "' #' may begin a comment or belong to the value: put the comment on its own line, or put "
        "quotes around the value");
  }
  const std::string value = Stripped(text.substr(0, comment));
  if (IsList(value)) return WrongSetting("write a list without brackets and quotes: a,b,c");
  return value;
}

// The entry of a line that is neither empty nor a comment nor in brackets.
absl::StatusOr<ConfigEntry> EntryOf(const std::string& line, uint64_t number,
                                    const std::function<bool(const std::string&)>& holds_text) {
  const size_t equals = line.find('=');
  if (equals == std::string::npos) {
    return WrongSetting(absl::StrCat("'", Printable(line), "' is not KEY = VALUE"));
  }
  ConfigEntry entry = {.key = SettingKeyOf(Stripped(line.substr(0, equals))),
                       .value = "",
                       .line = number,
                       .text = line};
  if (entry.key.empty()) return WrongSetting("there is no key before '='");
  if (!IsKey(entry.key)) {
    return WrongSetting(absl::StrCat("'", Printable(entry.key), "' is not the name of a setting"));
  }
  absl::StatusOr<std::string> value =
      ValueOf(Stripped(line.substr(equals + 1)), holds_text(entry.key));
  if (!value.ok()) {
    return WrongSetting(absl::StrCat(entry.key, ": ", value.status().message()));
  }
  entry.value = *std::move(value);
  return entry;
}

}  // namespace

absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(
    const std::string& content, const std::function<bool(const std::string& key)>& holds_text) {
  size_t given = 0;
  TextLines lines(
      [&content, &given](char* to, size_t size) {
        const size_t count = content.copy(to, size, given);
        given += count;
        return absl::StatusOr<size_t>(count);
      },
      TextLines::Form::kText, kConfigFileBytesMax);
  const auto wrong = [&lines](const absl::Status& why) {
    return WrongSetting(absl::StrCat("line ", lines.number(), ": ", why.message()));
  };
  std::vector<ConfigEntry> entries;
  std::map<std::string, uint64_t> line_of;
  for (std::string text;;) {
    ASSIGN_OR_RETURN(const bool more, lines.Next(&text));
    if (!more) return entries;
    if (text.find('\0') != std::string::npos) return wrong(WrongSetting("this is not UTF-8 text"));
    const std::string line = Stripped(text);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line.front() == '[' && line.back() == ']') {
      if (const absl::Status status = CheckSection(line); !status.ok()) return wrong(status);
      continue;
    }
    absl::StatusOr<ConfigEntry> entry = EntryOf(line, lines.number(), holds_text);
    if (!entry.ok()) return wrong(entry.status());
    const auto [first, is_new] = line_of.emplace(entry->key, entry->line);
    if (!is_new) {
      return wrong(WrongSetting(absl::StrCat(entry->key, " is already set in line ", first->second,
                                             ": remove one of the two")));
    }
    entries.push_back(*std::move(entry));
  }
}

std::string ValueAsReadBefore(const ConfigEntry& entry) {
  // Later versions of CLI11 keep a # between quotes.
  std::istringstream text(entry.text.substr(0, entry.text.find('#')));
  const std::vector<CLI::ConfigItem> items = CLI::ConfigBase().from_config(text);
  return items.empty() || items.front().inputs.empty() ? "" : items.front().inputs.back();
}

}  // namespace holdfast
