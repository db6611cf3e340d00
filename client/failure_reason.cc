#include "client/failure_reason.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "base/version.h"

namespace holdfast {
namespace {

// The limits of v1::FailureReport.
constexpr size_t kReportNameBytesMax = 255;
constexpr size_t kReportMessageBytesMax = 1024;
constexpr size_t kReportStackBytesMax = 8192;

std::string ReportText(std::string_view text, size_t bytes_max) {
  constexpr std::string_view kReplacement = "\xef\xbf\xbd";
  std::string out;
  while (!text.empty()) {
    const size_t bytes = FirstCharacter(text).bytes;
    const std::string_view character = bytes == 0 ? kReplacement : text.substr(0, bytes);
    if (out.size() + character.size() > bytes_max) break;
    out.append(character);
    text.remove_prefix(std::max<size_t>(bytes, 1));
  }
  return out;
}

std::string HostAndPid() {
  char host[256] = {};
  if (gethostname(host, sizeof(host) - 1) != 0) host[0] = '\0';
  return absl::StrCat(host, ":", getpid());
}

}  // namespace

v1::FailureReport ToReport(const FailureReason& reason) {
  v1::FailureReport report;
  report.set_type(ReportText(reason.type, kReportNameBytesMax));
  report.set_message(ReportText(reason.message, kReportMessageBytesMax));
  report.set_stack(ReportText(reason.stack, kReportStackBytesMax));
  report.set_worker(
      ReportText(reason.worker.empty() ? HostAndPid() : reason.worker, kReportNameBytesMax));
  return report;
}

v1::WorkerIdentity DescribeThisWorker(const std::string& name) {
  v1::WorkerIdentity worker;
  worker.set_name(ReportText(name.empty() ? HostAndPid() : name, kReportNameBytesMax));
  worker.set_version(absl::StrCat("holdfast-cpp/", kVersion));
  return worker;
}

}  // namespace holdfast
