#include "server/api/error_codes.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"

namespace holdfast {
namespace {

// Between a label and its code, as in `"status": 503` and `[Errno -2]`.
constexpr std::string_view kCodeSeparators = " \t:=([{<\"'\\#_->";
constexpr size_t kCodeSeparatorsMax = 6;
constexpr size_t kCodeLabelBytesMax = 24;
constexpr size_t kCodeBytesMax = 10;
constexpr size_t kCodeHintBytesMax = 200;

// Any number of up to so many characters is a code after these words. Two words count as one, so
// "exitcode" covers "exit code", "exit_code" and "exitCode".
constexpr std::pair<std::string_view, size_t> kCodeLabels[] = {
    {"exitcode", 10},  {"exitstatus", 10},  {"returncode", 10}, {"withcode", 10},
    {"hresult", 10},   {"errorcode", 6},    {"errcode", 6},     {"statuscode", 6},
    {"resultcode", 6}, {"responsecode", 6}, {"sqlcode", 6},     {"errno", 5},
    {"winerror", 5},   {"ora", 5},          {"closecode", 4},   {"replycode", 3},
    {"httpcode", 3},   {"status", 3},       {"http", 3},        {"httperror", 3},
    {"smtp", 3},       {"exit", 3},         {"exited", 3},      {"exitedwith", 3},
    {"exitvalue", 3},  {"rc", 3},           {"signal", 2},      {"curl", 2},
    {"grpccode", 2},   {"codecode", 2},     {"statusof", 3},    {"statusis", 3},
    {"statuswas", 3},  {"codeis", 3},       {"codewas", 3},     {"zerocode", 3}};

// These make a code of the number before them. Other phrases keep groups apart by their text.
constexpr std::string_view kStatusPhrases[] = {
    "400 Bad Request", "401 Unauthorized",      "403 Forbidden",
    "404 Not Found",   "429 Too Many Requests", "500 Internal Server Error",
    "502 Bad Gateway", "503 Service Unav",      "504 Gateway Time"};

bool IsCodeWord(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// The longest start of `text` whose characters are all wanted.
std::string_view LeadingRun(std::string_view text, bool (*is_wanted)(unsigned char)) {
  size_t length = 0;
  while (length < text.size() && is_wanted(static_cast<unsigned char>(text[length]))) ++length;
  return text.substr(0, length);
}

bool IsDigitRun(std::string_view word) {
  return !word.empty() && LeadingRun(word, absl::ascii_isdigit) == word;
}

// Removes the last word from `text`, and returns it in lower case. "statusCode" has two words.
std::string TakeLabelWord(std::string_view* text) {
  size_t begin = text->size();
  while (begin > 0 && text->size() - begin < kCodeLabelBytesMax &&
         absl::ascii_isalpha((*text)[begin - 1])) {
    --begin;
    if (begin > 0 && absl::ascii_isupper((*text)[begin]) && absl::ascii_islower((*text)[begin - 1]))
      break;
  }
  std::string word(text->substr(begin));
  absl::AsciiStrToLower(&word);
  *text = text->substr(0, begin);
  return word;
}

// The two words before a possible code, in lower case.
struct CodeLabel {
  explicit CodeLabel(std::string_view before) {
    const std::string_view all = before;
    if (before.ends_with('.')) before.remove_suffix(1);  // StatusCode.UNAVAILABLE
    while (!before.empty() && all.size() - before.size() < kCodeSeparatorsMax &&
           kCodeSeparators.find(before.back()) != std::string_view::npos) {
      before.remove_suffix(1);
    }
    separator = all.substr(before.size());
    is_start = before.empty() || before.back() == '\n';
    for (const std::string_view version : {"/1.0", "/1.1", "/2", "/2.0", "/3"}) {
      if (before.ends_with(version) && separator == " " &&
          before.substr(0, before.size() - version.size()).ends_with("HTTP")) {
        before.remove_suffix(version.size());
      }
    }
    word = TakeLabelWord(&before);
    is_in_url = separator.find(' ') == std::string_view::npos &&
                (before.ends_with('?') || before.ends_with('&') || before.ends_with('/'));
    if (before.ends_with(' ') || before.ends_with('_') || before.ends_with('-'))
      before.remove_suffix(1);
    both = TakeLabelWord(&before) + word;
  }

  std::string word;
  std::string both;  // the word before it, if any, and `word`
  std::string_view separator;
  bool is_start = false;  // of a line
  bool is_in_url = false;
};

// The numbers with which HTTP and SMTP servers really refuse or redirect a request.
bool IsRefusalStatus(std::string_view word) {
  constexpr std::pair<std::string_view, std::string_view> kRanges[] = {
      {"301", "308"}, {"400", "431"}, {"450", "455"},
      {"499", "511"}, {"520", "538"}, {"550", "556"}};
  if (word.size() != 3 || !IsDigitRun(word)) return false;
  for (const auto& [first, last] : kRanges) {
    if (word >= first && word <= last) return true;
  }
  return false;
}

// Whether a unit or a plural follows the number.
bool IsQuantityBefore(std::string_view after) {
  if (after.starts_with('%')) return true;
  if (!after.starts_with(' ')) return false;
  const std::string_view next = LeadingRun(after.substr(1), absl::ascii_isalpha);
  if (IsCodeWord(next, {"of", "out", "more", "sec", "min", "byte", "B", "kB", "KB", "KiB", "MB",
                        "MiB", "GB", "GiB"})) {
    return true;
  }
  return next.ends_with('s') && absl::ascii_islower(next.front()) && !next.ends_with("ss") &&
         !IsCodeWord(next, {"is", "was", "as", "has", "does", "this", "status", "https"});
}

// Whether the number continues, as in a date, a time, an address or a fraction.
bool ContinuesAsNumber(std::string_view after) {
  return after.size() >= 2 && std::string_view(".,:-/").find(after[0]) != std::string_view::npos &&
         absl::ascii_isdigit(after[1]);
}

// The length of the enhanced status code (RFC 3463) at the start of `text`, such as 5.1.1, or 0.
size_t EnhancedStatusLength(std::string_view text) {
  if (!text.starts_with("4.") && !text.starts_with("5.")) return 0;
  const size_t subject = LeadingRun(text.substr(2), absl::ascii_isdigit).size();
  if (subject == 0 || subject > 3 || !text.substr(2 + subject).starts_with('.')) return 0;
  const size_t detail = LeadingRun(text.substr(3 + subject), absl::ascii_isdigit).size();
  const size_t length = 3 + subject + detail;
  return detail == 0 || detail > 3 || ContinuesAsNumber(text.substr(length)) ? 0 : length;
}

// The length of a reply such as "550 5.1.1", or smtplib's "550, b'5.1.1", or 0.
size_t SmtpReplyLength(std::string_view text) {
  if (!IsRefusalStatus(text.substr(0, 3))) return 0;
  for (const std::string_view gap : {" ", "-", ", b'", ", b\"", " \""}) {
    if (!text.substr(3).starts_with(gap)) continue;
    const size_t enhanced = EnhancedStatusLength(text.substr(3 + gap.size()));
    if (enhanced > 0) return 3 + gap.size() + enhanced;
    if (gap.starts_with(',')) return 3;
  }
  return 0;
}

bool IsSignalName(std::string_view word) {
  return word.starts_with("SIG") && word.size() >= 5 && word.size() <= 9 &&
         LeadingRun(word, absl::ascii_isupper).size() + 1 >= word.size();
}

// For labels that leave no doubt, whatever the number is.
bool LabelNamesCode(const CodeLabel& label, std::string_view word) {
  if (IsCodeWord(label.both, {"sqlstate", "pgcode"}) ||
      IsCodeWord(label.word, {"sqlstate", "pgcode"})) {
    return word.size() == 5;
  }
  if (!IsDigitRun(word) && !word.starts_with("0x")) return false;
  for (const auto& [name, bytes_max] : kCodeLabels) {
    if ((name == label.word || name == label.both) && word.size() <= bytes_max) return true;
  }
  // Not "zip code 94107", and not "error: 17", which may be an id.
  return word.size() <= 5 &&
         (label.both == "code" || (label.word == "error" && label.separator == " "));
}

bool MentionsRequest(std::string_view before) {
  std::string text(before.substr(before.size() - std::min(before.size(), kCodeHintBytesMax)));
  absl::AsciiStrToLower(&text);
  for (const char* const hint : {"http", "fetch", "request", "respon", "api ", "smtp", "upstream",
                                 "webhook", "get /", "post /", "put /", "patch /", "delete /"}) {
    if (text.find(hint) != std::string::npos) return true;
  }
  return false;
}

// For a number that IsRefusalStatus accepts, a weaker hint is enough.
bool ContextSuggestsStatus(std::string_view before, const CodeLabel& label, std::string_view text) {
  for (const std::string_view phrase : kStatusPhrases) {
    if (text.starts_with(phrase)) return true;
  }
  for (const std::string_view next :
       {" Client Error", " Server Error", " error response", " status code", " response"}) {
    if (text.substr(3).starts_with(next)) return true;
  }
  if (label.is_start) return true;
  if (label.word.ends_with("error") || label.word.ends_with("exception"))
    return label.both != "keyerror";
  if (IsCodeWord(label.word, {"code", "response", "returned", "responded", "replied", "reply",
                              "answered", "said", "got", "received", "occurred", "with", "a"})) {
    return true;
  }
  if (label.separator.find_first_of(":>(") == std::string_view::npos ||
      label.separator.find(' ') == std::string_view::npos) {
    return false;
  }
  if (IsCodeWord(label.word, {"failed", "rejected", "refused", "success"})) return true;
  return !IsCodeWord(label.word, {"id", "found", "count", "size", "length", "total", "port", "line",
                                  "attempt", "attempts", "after", "limit", "timeout", "ms"}) &&
         MentionsRequest(before);
}

// As in "14 UNAVAILABLE: no connection".
bool IsGrpcNameAfter(std::string_view after) {
  if (!after.starts_with(' ')) return false;
  const std::string_view name = LeadingRun(
      after.substr(1), [](unsigned char c) { return absl::ascii_isupper(c) || c == '_'; });
  return name.size() >= 7 && after.substr(1 + name.size()).starts_with(':');
}

}  // namespace

size_t StatusCodeLength(std::string_view message, size_t position) {
  const std::string_view before = message.substr(0, position);
  const std::string_view text = message.substr(position);
  const std::string_view word = LeadingRun(text, absl::ascii_isalnum);
  const std::string_view after = text.substr(word.size());
  if (word.size() > kCodeBytesMax) return 0;
  if (IsSignalName(word) || IsCodeWord(word, {"3xx", "4xx", "5xx"})) return word.size();
  if ((word.starts_with("HTTP") || word.starts_with("Http")) && IsRefusalStatus(word.substr(4)))
    return word.size();
  if (position >= 2 && absl::ascii_isdigit(message[position - 2]) &&
      ContinuesAsNumber(message.substr(position - 1))) {
    return 0;
  }
  if (const size_t length = SmtpReplyLength(text); length > 0) return length;
  const CodeLabel label(before);
  if (label.is_in_url) return 0;
  if (ContinuesAsNumber(after))
    return IsCodeWord(label.word, {"status", "dsn"}) ? EnhancedStatusLength(text) : 0;
  const bool is_status = IsRefusalStatus(word);
  const bool is_quantity = IsQuantityBefore(after);
  if (LabelNamesCode(label, word) && (!is_quantity || (is_status && label.word != "error")))
    return word.size();
  if (is_quantity) return 0;
  const bool is_code = is_status ? ContextSuggestsStatus(before, label, text)
                                 : word.size() <= 2 && label.is_start && IsGrpcNameAfter(after);
  return is_code ? word.size() : 0;
}

std::string FirstStatusCode(std::string_view message, size_t position) {
  while (position < message.size()) {
    const std::string_view text = message.substr(position);
    const std::string_view word = LeadingRun(text, absl::ascii_isalnum);
    if (IsSignalName(word)) return std::string(word);
    const bool has_digit = std::any_of(word.begin(), word.end(), absl::ascii_isdigit);
    const size_t length = has_digit ? StatusCodeLength(message, position) : 0;
    const std::string_view name =
        LeadingRun(text, [](unsigned char c) { return absl::ascii_isupper(c) || c == '_'; });
    const bool is_name = !has_digit && word.size() >= 4 && name.size() >= word.size();
    if (length > 0 || is_name) {
      const CodeLabel label(message.substr(0, position));
      // Any other word before the code might be part of an id.
      const bool is_labelled =
          IsCodeWord(label.word, {"code", "status", "errno", "signal", "sqlstate", "error"});
      const std::string code(length > 0 ? text.substr(0, length) : name.substr(0, 32));
      if (is_labelled && (length > 0 || label.word != "error"))
        return label.word + (label.separator.ends_with(" -") ? " -" : " ") + code;
      if (length > 0) return code;
    }
    position += std::max<size_t>(word.size(), 1);
  }
  return "";
}

}  // namespace holdfast
