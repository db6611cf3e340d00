#include "server/frontend/beanstalk/refusal.h"

#include <iterator>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "server/auth/secret.h"
#include "server/frontend/beanstalk/reply.h"

namespace holdfast::beanstalk {
namespace {

constexpr size_t kShownBytesMax = 80;

// By Verb's numbers.
constexpr std::string_view kForms[] = {
    "put PRIORITY DELAY TTR BYTES",
    "peek ID",
    "peek-ready",
    "peek-delayed",
    "peek-buried",
    "reserve-with-timeout SECONDS",
    "reserve-job ID",
    "reserve",
    "delete ID",
    "release ID PRIORITY DELAY",
    "bury ID PRIORITY",
    "kick BOUND",
    "kick-job ID",
    "touch ID",
    "stats-job ID",
    "stats-tube TUBE",
    "stats",
    "use TUBE",
    "watch TUBE",
    "ignore TUBE",
    "list-tubes-watched",
    "list-tube-used",
    "list-tubes",
    "quit",
    "pause-tube TUBE SECONDS",
};
static_assert(std::size(kForms) == kVerbs);

std::string WhyNotATube(std::string_view name) {
  if (name.size() > kQueueNameBytesMax) {
    return absl::StrCat("the tube's name has ", name.size(), " bytes; the limit is ",
                        kQueueNameBytesMax);
  }
  if (name.starts_with('-')) return "a tube name must not begin with '-'";
  return "a tube name may contain only letters, digits and -+/;.$_()";
}

// REQUIRES: kBadFormat.
std::string WhyBadFormat(const Request& request) {
  const std::string_view line = request.line;
  if (line.empty() || line.size() + 2 > kLineBytesMax) {
    return absl::StrCat("the line has more than ", kLineBytesMax - 2, " bytes");
  }
  if (line.find('\0') != std::string_view::npos) return "the line contains a NUL byte";
  const std::string form(kForms[static_cast<size_t>(request.verb)]);
  const size_t space = line.find(' ');
  if (form.ends_with(" TUBE") && space != std::string_view::npos && space + 1 < line.size()) {
    return WhyNotATube(line.substr(space + 1));
  }
  if (form.find(' ') == std::string::npos) {
    return absl::StrCat("the command is '", form, "', with nothing after it");
  }
  const uint32_t most = request.verb == Verb::kReserveWithTimeout ? INT32_MAX : UINT32_MAX;
  return absl::StrCat("the command is '", form, "'; a number consists of digits and is at most ",
                      most, ", an ID at most ", UINT64_MAX);
}

std::string Shown(std::string_view line) {
  const std::string shown =
      absl::CHexEscape(auth::WithoutSecrets(std::string(line)).substr(0, kShownBytesMax));
  return absl::StrCat("\"", shown, line.size() > kShownBytesMax ? "\"..." : "\"");
}

std::string Why(const Request& request, uint32_t job_bytes_max) {
  switch (request.flaw) {
    case Flaw::kUnknownCommand:
      return "unknown command";
    case Flaw::kBadFormat:
      return WhyBadFormat(request);
    case Flaw::kNoRoom:
      return "the bodies that clients are still sending fill the limit on bytes in flight";
    case Flaw::kJobTooBig:
      return absl::StrCat("the job has ", request.number, " bytes; the limit is ", job_bytes_max,
                          " (--max-body-bytes of 'holdfast serve', -z of 'holdfast beanstalkd')");
    default:
      return absl::StrCat("there is no CRLF after the ", request.number, " bytes of the job");
  }
}

}  // namespace

std::string_view NameOfVerb(Verb verb) {
  const std::string_view form = kForms[static_cast<size_t>(verb)];
  return form.substr(0, form.find(' '));
}

std::string WhyRefused(const Request& request, uint32_t job_bytes_max) {
  std::string text(FlawWord(request.flaw));
  if (!request.line.empty()) text += " for " + Shown(request.line);
  return text + ": " + Why(request, job_bytes_max);
}

}  // namespace holdfast::beanstalk
