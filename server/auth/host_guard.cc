#include "server/auth/host_guard.h"

#include <sys/utsname.h>

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/input_file.h"

namespace holdfast::auth {
namespace {

constexpr size_t kHostsFileBytesMax = 1 << 20;
// Reserved by RFC 6762, RFC 8375 and ICANN.
constexpr std::string_view kPrivateDomains[] = {".local", ".home.arpa", ".internal"};

// Without the port and the final dot. Only the bracket remains of an IPv6 address.
std::string BareHostName(std::string_view host) {
  if (host.starts_with('[')) return "[";
  std::string name(host.substr(0, host.find(':')));
  if (name.ends_with('.')) name.pop_back();
  absl::AsciiStrToLower(&name);
  return name;
}

}  // namespace

HostGuard::HostGuard(const std::vector<std::string>& names) : names_{"localhost", "*.localhost"} {
  for (const std::string& name : names) names_.insert(BareHostName(name));
}

bool HostGuard::IsOwn(std::string_view host) const {
  const std::string name = BareHostName(host);
  const bool is_address = name == "[" || name.find_first_not_of("0123456789.") == std::string::npos;
  if (is_address || names_.contains(name) || names_.contains("*")) return true;
  // Names that begin with "*." are neighbors in the set.
  for (auto it = names_.lower_bound("*."); it != names_.end() && it->starts_with("*."); ++it) {
    if (name.ends_with(std::string_view(*it).substr(1))) return true;
  }
  return false;
}

bool HostGuard::IsOwnOrPrivate(std::string_view host) const {
  const std::string name = BareHostName(host);
  return IsOwn(host) || name.find('.') == std::string::npos ||
         std::any_of(std::begin(kPrivateDomains), std::end(kPrivateDomains),
                     [&name](std::string_view domain) { return name.ends_with(domain); });
}

std::vector<std::string> LoopbackNamesIn(const std::string& hosts_file) {
  std::vector<std::string> names;
  for (const absl::string_view line : absl::StrSplit(hosts_file, '\n')) {
    const std::vector<std::string> words =
        absl::StrSplit(line.substr(0, line.find('#')), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty() || !(words[0].starts_with("127.") || words[0] == "::1")) continue;
    // The resolver knows no wildcards, so such an entry pins nothing.
    std::copy_if(words.begin() + 1, words.end(), std::back_inserter(names),
                 [](const std::string& name) { return !name.starts_with('*'); });
  }
  return names;
}

std::vector<std::string> NamesOfThisMachine() {
  std::vector<std::string> names;
  if (absl::StatusOr<InputFile> file = InputFile::Open("/etc/hosts"); file.ok())
    names = LoopbackNamesIn(file->ReadAll(kHostsFileBytesMax).value_or(""));
  if (utsname system = {}; uname(&system) == 0) names.emplace_back(system.nodename);
  return names;
}

}  // namespace holdfast::auth
