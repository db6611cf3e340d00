#include "server/services/schedule/cron_dialects.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "server/services/schedule/cron.h"

namespace holdfast {
namespace {

using CronWords = absl::Span<const absl::string_view>;

constexpr char kCronSpaces[] = " \t\r\n";
constexpr const char* kQuartzWeekdays[] = {"sun", "mon", "tue", "wed", "thu", "fri", "sat"};
constexpr size_t kCommandBytesShown = 40;

std::vector<absl::string_view> SplitCronWords(absl::string_view text) {
  return absl::StrSplit(text, absl::ByAnyChar(kCronSpaces), absl::SkipEmpty());
}

// Quartz and AWS count from Sunday as 1. Names mean the same in every dialect.
std::string NameQuartzWeekday(absl::string_view item) {
  if (absl::EqualsIgnoreCase(item, "l")) return "sat";
  const size_t mark = std::min(item.find_first_of("/#"), item.size());
  const absl::string_view days = item.substr(0, mark);
  std::string out;
  for (const char letter : days) {
    out += letter >= '1' && letter <= '7' ? kQuartzWeekdays[letter - '1'] : std::string(1, letter);
  }
  // Our open range would run on to the second Sunday.
  const bool is_open = absl::StartsWith(item.substr(mark), "/") &&
                       days.find_first_of("*?-") == absl::string_view::npos;
  return absl::StrCat(out, is_open ? "-sat" : "", item.substr(mark));
}

// `words` end with the weekday and the year. Returns advice such as "write '0 10 * * *'", or
// nullopt if they are no valid line of that kind.
std::optional<std::string> AdviceWithoutYear(CronWords words) {
  const absl::string_view year = words.back();
  if (year.find_first_not_of("0123456789*?,-/") != absl::string_view::npos) return std::nullopt;
  std::vector<std::string> fields;
  for (const absl::string_view word : words.first(words.size() - 1)) {
    fields.emplace_back(word == "?" ? "*" : word);
  }
  std::vector<std::string> weekdays;
  for (const absl::string_view item : absl::StrSplit(fields.back(), ',')) {
    weekdays.push_back(NameQuartzWeekday(item));
  }
  fields.back() = absl::StrJoin(weekdays, ",");
  const std::string expression = absl::StrJoin(fields, " ");
  if (!Cron::Parse(expression).ok()) return std::nullopt;
  const bool is_every_year = year == "*" || year == "?";
  return absl::StrCat("write '", expression, "'", is_every_year ? "" : ", which ticks every year");
}

bool IsRangeOfSevenDates(absl::string_view item) {
  const size_t dash = item.find('-');
  int first = 0;
  int last = 0;
  return dash != absl::string_view::npos && absl::SimpleAtoi(item.substr(0, dash), &first) &&
         absl::SimpleAtoi(item.substr(dash + 1), &last) && last - first == 6;
}

bool HasAwsQuestionMark(CronWords words) {
  return words.size() == 6 && (words[2] == "?" || words[4] == "?");
}

std::optional<std::string> ExplainAwsWords(CronWords words) {
  const auto advice = words.size() == 6 ? AdviceWithoutYear(words) : std::nullopt;
  if (!advice.has_value()) return std::nullopt;
  return "looks like a line from AWS, whose six fields end with the year. Here, six fields start "
         "with the second, so " +
         *advice;
}

std::optional<std::string> ExplainYearField(absl::string_view text) {
  const bool is_wrapped = absl::StartsWithIgnoreCase(text, "cron(") && absl::EndsWith(text, ")");
  const auto words = SplitCronWords(is_wrapped ? text.substr(5, text.size() - 6) : text);
  if (words.size() == 7 && (words[3] == "?" || words[5] == "?")) {
    const std::optional<std::string> advice = AdviceWithoutYear(words);
    if (!advice.has_value()) return std::nullopt;
    return "has 7 fields, as in Quartz, but there is no field for the year, so " + *advice;
  }
  const bool ends_with_year =
      words.size() == 6 && words[5].size() >= 4 &&
      std::all_of(words[5].begin(), words[5].begin() + 4, absl::ascii_isdigit);
  if (!is_wrapped && !ends_with_year && !HasAwsQuestionMark(words)) return std::nullopt;
  return ExplainAwsWords(words);
}

// False for anything that is more likely a mistyped weekday or a year.
bool LooksLikeCommand(absl::string_view word) {
  if (absl::ascii_isdigit(word[0]) || word[0] == '*' || word[0] == '?') return false;
  // The rest of a weekday with a stray space, as in "mon - fri", "mon ,fri" or "fri #2".
  if (word[0] == '-' || word[0] == ',') return false;
  if (word.size() == 2 && word[0] == '#' && absl::ascii_isdigit(word[1])) return false;
  if (word.find_first_of("._") != absl::string_view::npos) return true;
  if (absl::EqualsIgnoreCase(word, "l")) return false;
  return std::none_of(std::begin(kQuartzWeekdays), std::end(kQuartzWeekdays),
                      [word](const char* day) { return absl::StartsWithIgnoreCase(word, day); });
}

std::optional<std::string> ExplainCommand(absl::string_view text) {
  const std::vector<absl::string_view> words = SplitCronWords(text);
  for (const size_t count : {size_t{6}, size_t{5}, size_t{1}}) {
    if (words.size() <= count || !LooksLikeCommand(words[count])) continue;
    const std::string expression = absl::StrJoin(CronWords(words).first(count), " ");
    if (!Cron::Parse(expression).ok()) continue;
    const absl::string_view command =
        text.substr(static_cast<size_t>(words[count].data() - text.data()));
    return absl::StrCat("ends with '", absl::CHexEscape(command.substr(0, kCommandBytesShown)),
                        command.size() > kCommandBytesShown ? "..." : "",
                        "', which looks like the command of a crontab line. A schedule only "
                        "enqueues a job, so write '",
                        expression, "', and let a worker run the command");
  }
  return std::nullopt;
}

std::optional<std::string> ExplainForeignLine(absl::string_view text) {
  if (absl::StartsWithIgnoreCase(text, "rate(") || absl::StartsWithIgnoreCase(text, "@every")) {
    return "is an interval, so set every instead of cron, as in --every 5m";
  }
  if (std::optional<std::string> fault = ExplainYearField(text)) return fault;
  return ExplainCommand(text);
}

// Removes "CRON_TZ=ZONE" or "TZ=ZONE" from the front, and returns the zone. As in a crontab, the
// zone may be in quotes, and spaces may surround the equals sign.
std::optional<absl::string_view> TakeCronZone(absl::string_view* text) {
  const size_t equals = text->find('=');
  if (equals == absl::string_view::npos) return std::nullopt;
  const absl::string_view name = absl::StripAsciiWhitespace(text->substr(0, equals));
  if (!absl::EqualsIgnoreCase(name, "CRON_TZ") && !absl::EqualsIgnoreCase(name, "TZ")) {
    return std::nullopt;
  }
  const absl::string_view rest = absl::StripLeadingAsciiWhitespace(text->substr(equals + 1));
  absl::string_view zone = rest.substr(0, rest.find_first_of(kCronSpaces));
  *text = absl::StripLeadingAsciiWhitespace(rest.substr(zone.size()));
  if (zone.size() >= 2 && zone.front() == zone.back() && (zone[0] == '"' || zone[0] == '\'')) {
    zone = zone.substr(1, zone.size() - 2);
  }
  return zone;
}

}  // namespace

absl::StatusOr<CronLine> ReadCronLine(std::string_view text) {
  if (text.size() > Cron::kBytesMax) return Cron::Parse(text).status();
  absl::string_view rest = absl::StripAsciiWhitespace(absl::string_view(text.data(), text.size()));
  CronLine line;
  if (const std::optional<absl::string_view> zone = TakeCronZone(&rest)) {
    if (zone->empty() || rest.empty() || !absl::ascii_isalpha(zone->front())) {
      return absl::InvalidArgumentError(
          "needs a zone's name and then an expression, as in 'CRON_TZ=Europe/Berlin 0 3 * * *'");
    }
    line.zone = {zone->data(), zone->size()};
  }
  line.expression = {rest.data(), rest.size()};
  const absl::Status status = Cron::Parse(line.expression).status();
  if (status.ok()) return line;
  const std::optional<std::string> explanation = ExplainForeignLine(rest);
  return explanation.has_value() ? absl::InvalidArgumentError(*explanation) : status;
}

std::optional<std::string> AwsLineFault(std::string_view expression) {
  if (expression.find('?') == std::string_view::npos) return std::nullopt;
  const auto words = SplitCronWords({expression.data(), expression.size()});
  return HasAwsQuestionMark(words) ? ExplainAwsWords(words) : std::nullopt;
}

std::optional<std::string> QuartzWeekdaysOf(std::string_view expression) {
  const auto words = SplitCronWords({expression.data(), expression.size()});
  // 1-7 is every day in both dialects, and Quartz has no weekday 0.
  if (words.size() < 5 || words[words.size() - 3] != "?" || words.back() == "1-7" ||
      absl::StrContains(words.back(), '0')) {
    return std::nullopt;
  }
  bool has_number = false;
  std::vector<std::string> names;
  for (const absl::string_view item : absl::StrSplit(words.back(), ',')) {
    if (item.find_first_of("1234567") < item.find_first_of("/#")) has_number = true;
    names.push_back(NameQuartzWeekday(item));
  }
  return has_number ? std::optional(absl::StrJoin(names, ",")) : std::nullopt;
}

bool SeemsToNeedBothDays(std::string_view expression) {
  const auto words = SplitCronWords({expression.data(), expression.size()});
  if (words.size() < 5) return false;
  const absl::string_view dates = words[words.size() - 3];
  if (dates.find_first_of("*?") == 0 || words.back().find_first_of("*?") == 0) return false;
  if (words.size() == 6) return true;
  const std::vector<absl::string_view> items = absl::StrSplit(dates, ',');
  return std::ranges::any_of(items, IsRangeOfSevenDates);
}

}  // namespace holdfast
