#include "cli/push/subscriber_flags.h"

#include <cstddef>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/flags/credential_flags.h"
#include "queue/model/command.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/http/push_header_rules.h"

namespace holdfast {
namespace {

absl::StatusOr<PushHeaderFlag> ParsePushHeaderFlag(const char* flag, const std::string& text) {
  const size_t end = text.find_first_of(":=");
  if (end == std::string::npos) {
    return WrongPushFlag(flag, "write 'NAME: VALUE' in quotes, or @FILE");
  }
  PushHeaderFlag header = {text.substr(0, end), text.substr(end + 1)};
  absl::StripAsciiWhitespace(&header.first);
  absl::StripAsciiWhitespace(&header.second);
  if (!IsUtf8(header.second)) return WrongPushFlag(flag, "the value is not UTF-8");
  const absl::Status status = CheckSubscriberHeader(header.first, header.second);
  if (!status.ok()) return WrongPushFlag(flag, std::string(status.message()));
  return header;
}

}  // namespace

absl::Status WrongPushFlag(const std::string& flag, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat(flag, ": ", why));
}

CLI::Option* AddPushListFlag(CLI::App* command, const char* flag, std::vector<std::string>* values,
                             const char* help) {
  return command
      ->add_option_function<std::string>(
          flag, [values](const std::string& text) { values->push_back(text); }, help)
      ->trigger_on_parse();
}

absl::StatusOr<std::vector<std::string>> ReadPushFileLines(const std::string& path) {
  ASSIGN_OR_RETURN(InputFile file,
                   path == "-" ? InputFile::StandardInput() : InputFile::Open(path));
  ASSIGN_OR_RETURN(const std::string text, ReadCredentialText(std::move(file)));
  return std::vector<std::string>(absl::StrSplit(text, '\n', absl::SkipEmpty()));
}

absl::StatusOr<push::v1::Subscriber> ParsePushTarget(const char* flag, std::string text,
                                                     const std::string& queue) {
  push::v1::Subscriber subscriber;
  // A URL may have an equals sign too, but only after one of the other signs.
  if (const size_t end = text.find_first_of("=:/?@");
      end != std::string::npos && text[end] == '=') {
    subscriber.set_name(text.substr(0, end));
    absl::StripAsciiWhitespace(subscriber.mutable_name());
    if (subscriber.name().empty() || !IsUtf8(subscriber.name())) {
      return WrongPushFlag(flag, "needs a name in ASCII before the =");
    }
    text.erase(0, end + 1);
  }
  absl::StripAsciiWhitespace(&text);
  if (text.empty()) return WrongPushFlag(flag, "is empty. Give a URL or queue:NAME");
  if (text.starts_with("queue://")) return WrongPushFlag(flag, "write queue:NAME, without //");
  if (text.starts_with(kQueueTargetPrefix)) {
    subscriber.set_queue(text.substr(kQueueTargetPrefix.size()));
    absl::StripAsciiWhitespace(subscriber.mutable_queue());
    if (subscriber.queue() == queue) {
      return WrongPushFlag(flag, "a queue cannot subscribe to itself");
    }
    if (IsValidQueueName(subscriber.queue())) return subscriber;
    return WrongPushFlag(flag, "queue: must be followed by the name of a queue");
  }
  if (!IsUtf8(text)) return WrongPushFlag(flag, "the URL is not UTF-8");
  // Both would pass for one URL with a long path.
  for (const char* const second : {" http://", " https://", ",http://", ",https://"}) {
    if (absl::StrContains(text.substr(0, text.find('?')), second)) {
      return WrongPushFlag(flag, "takes one URL. Repeat it for each subscriber");
    }
  }
  if (const absl::StatusOr<PushUrl> url = ParsePushUrl(text); !url.ok()) {
    return WrongPushFlag(
        flag,
        absl::StrCat("the URL ", url.status().message(),
                     absl::StrContains(text, "://") ? "" : ". For a queue, write queue:NAME"));
  }
  subscriber.set_url(text);
  return subscriber;
}

absl::Status AddPushHeaderFlag(const char* flag, const std::string& text,
                               std::vector<PushHeaderFlag>* headers) {
  absl::StatusOr<std::vector<std::string>> lines = std::vector<std::string>{text};
  if (text.starts_with('@')) lines = ReadPushFileLines(text.substr(1));
  if (!lines.ok()) return WrongPushFlag(flag, std::string(lines.status().message()));
  for (const std::string& line : *lines) {
    ASSIGN_OR_RETURN(PushHeaderFlag header, ParsePushHeaderFlag(flag, line));
    headers->push_back(std::move(header));
  }
  return absl::OkStatus();
}

void SetSubscriberHeader(const PushHeaderFlag& header, push::v1::Subscriber* subscriber) {
  auto& headers = *subscriber->mutable_headers();
  for (auto each = headers.begin(); each != headers.end();) {
    each =
        absl::EqualsIgnoreCase(each->first, header.first) ? headers.erase(each) : std::next(each);
  }
  if (!header.second.empty()) headers[header.first] = header.second;
}

}  // namespace holdfast
