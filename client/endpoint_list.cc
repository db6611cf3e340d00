#include "client/endpoint_list.h"

#include <arpa/inet.h>
#include <netdb.h>

#include <algorithm>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace holdfast {
namespace {

constexpr char kDefaultPort[] = "7400";

bool IsIpv6(const std::string& text) {
  in6_addr address;
  const std::string without_zone = text.substr(0, text.find('%'));  // fe80::1%eth0
  return inet_pton(AF_INET6, without_zone.c_str(), &address) == 1;
}

bool IsIpv4(const std::string& text) {
  in_addr address;
  return inet_pton(AF_INET, text.c_str(), &address) == 1;
}

bool IsPort(const std::string& text) {
  uint32_t port = 0;
  return std::all_of(text.begin(), text.end(), absl::ascii_isdigit) &&
         absl::SimpleAtoi(text, &port) && port >= 1 && port <= 65535;
}

// A target that says itself how gRPC is to read it. "dns:7400" is a host with that name.
bool IsGrpcTarget(const std::string& text) {
  constexpr const char* kSchemes[] = {"dns:", "ipv4:", "ipv6:", "unix:", "unix-abstract:"};
  return std::any_of(std::begin(kSchemes), std::end(kSchemes), [&text](const std::string& scheme) {
    return absl::StartsWith(text, scheme) && !IsPort(text.substr(scheme.size()));
  });
}

// gRPC has no use for a user or a query, and quotes the whole target in its errors. The path of a
// socket may contain any character, so only its authority counts.
bool MayHaveCredentials(const std::string& target) {
  const size_t mark = target.find_first_of("@?");
  if (!absl::StartsWith(target, "unix")) return mark != std::string::npos;
  const size_t rest = target.find(':') + 1;
  return target.compare(rest, 2, "//") == 0 && mark < target.find('/', rest + 2);
}

absl::Status Wrong(const std::string& text, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("endpoint '", text, "': ", why));
}

absl::StatusOr<std::string> Join(const std::string& text, const std::string& host,
                                 const std::string& port) {
  if (host.empty()) return Wrong(text, "the host is missing; write HOST:PORT");
  if (!IsPort(port)) {
    return Wrong(text, absl::StrCat("'", port, "' is not a port number from 1 to 65535"));
  }
  return absl::StrCat(host, ":", port);
}

// [ADDRESS] or [ADDRESS]:PORT.
absl::StatusOr<std::string> ParseBracketed(const std::string& text) {
  const size_t end = text.find(']');
  if (end == std::string::npos || !IsIpv6(text.substr(1, end - 1))) {
    return Wrong(text, "there is no IPv6 address in the brackets; write [ADDRESS]:PORT");
  }
  if (end + 1 == text.size()) return Join(text, text, kDefaultPort);
  if (text[end + 1] != ':') return Wrong(text, "write [ADDRESS]:PORT");
  return Join(text, text.substr(0, end + 1), text.substr(end + 2));
}

// An IPv6 address without brackets, perhaps with a port.
absl::StatusOr<std::string> ParseBareIpv6(const std::string& text) {
  const size_t colon = text.rfind(':');
  const std::string address = text.substr(0, colon);
  const std::string port = text.substr(colon + 1);
  const bool has_port = IsIpv6(address) && IsPort(port);
  if (!IsIpv6(text)) {
    if (has_port) return absl::StrCat("[", address, "]:", port);
    return Wrong(text, "this is neither HOST:PORT nor an IPv6 address");
  }
  if (has_port) {
    return Wrong(text, absl::StrCat("it is unclear whether the last part is a port; write [",
                                    address, "]:", port, " or [", text, "]:", kDefaultPort));
  }
  return absl::StrCat("[", text, "]:", kDefaultPort);
}

absl::StatusOr<std::string> ParseEndpoint(const std::string& text) {
  if (IsGrpcTarget(text)) {
    if (MayHaveCredentials(text)) return Wrong(text, "write HOST:PORT and nothing else");
    return text;
  }
  if (const size_t scheme = text.find("://"); scheme != std::string::npos) {
    const std::string rest = text.substr(scheme + 3, text.find('/', scheme + 3) - scheme - 3);
    return Wrong(text, absl::StrCat("write ", rest.empty() ? "HOST:PORT" : rest, ", without ",
                                    text.substr(0, scheme + 3)));
  }
  if (text.find_first_of("/@?#=") != std::string::npos) {
    return Wrong(text, "write HOST:PORT and nothing else");
  }
  if (text[0] == '[') return ParseBracketed(text);
  const auto colons = std::count(text.begin(), text.end(), ':');
  if (colons > 1) return ParseBareIpv6(text);
  if (colons == 0) return Join(text, text, kDefaultPort);
  const size_t colon = text.find(':');
  return Join(text, text.substr(0, colon), text.substr(colon + 1));
}

// The addresses of HOST:PORT, each with the port.
std::vector<std::string> LookUp(const std::string& endpoint) {
  const size_t colon = endpoint.rfind(':');
  const std::string host = endpoint.substr(0, colon);
  const std::string port = endpoint.substr(colon);
  if (host[0] == '[' || IsIpv4(host)) return {endpoint};
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof(text), nullptr, 0,
                    NI_NUMERICHOST) != 0) {
      continue;
    }
    addresses.push_back(
        absl::StrCat(one->ai_family == AF_INET ? text : absl::StrCat("[", text, "]"), port));
  }
  return addresses;
}

// Without what a target's path cannot hold.
std::string Escaped(const std::string& text) {
  return absl::StrReplaceAll(text, {{"%", "%25"}, {"[", "%5B"}, {"]", "%5D"}});
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ParseEndpoints(const std::string& text) {
  std::vector<std::string> endpoints;
  const std::vector<std::string> parts =
      absl::StrSplit(text, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty());
  for (const std::string& part : parts) {
    absl::StatusOr<std::string> endpoint = ParseEndpoint(part);
    // A password may contain a comma, so any part could be a piece of it.
    if (!endpoint.ok() && text.find_first_of("@?=") != std::string::npos) {
      return absl::InvalidArgumentError(
          "the endpoint is not shown, because it may contain a password; write HOST:PORT and "
          "nothing else");
    }
    if (!endpoint.ok()) return endpoint.status();
    endpoints.push_back(*std::move(endpoint));
  }
  if (endpoints.empty()) {
    return absl::InvalidArgumentError(
        "no endpoint is given; write HOST:PORT, as in 127.0.0.1:7400");
  }
  if (endpoints.size() > kEndpointsMax) {
    return absl::InvalidArgumentError(absl::StrCat("there are ", endpoints.size(),
                                                   " endpoints, and the limit is ", kEndpointsMax));
  }
  return endpoints;
}

bool IsLocalEndpoint(const std::string& endpoint) {
  if (IsGrpcTarget(endpoint)) {
    if (absl::StartsWith(endpoint, "unix")) return true;
    const size_t slash = endpoint.rfind('/');
    const absl::StatusOr<std::string> address = ParseEndpoint(
        endpoint.substr((slash == std::string::npos ? endpoint.find(':') : slash) + 1));
    return address.ok() && IsLocalEndpoint(*address);
  }
  const std::string host = absl::AsciiStrToLower(endpoint.substr(0, endpoint.rfind(':')));
  return host == "localhost" || host == "[::1]" || (IsIpv4(host) && absl::StartsWith(host, "127."));
}

std::string GrpcTarget(const std::string& endpoint) {
  return IsGrpcTarget(endpoint) ? endpoint : absl::StrCat("dns:///", Escaped(endpoint));
}

std::string GrpcTargetOfAll(const std::vector<std::string>& endpoints) {
  if (endpoints.size() == 1) return GrpcTarget(endpoints[0]);
  std::vector<std::string> addresses;
  for (const std::string& endpoint : endpoints) {
    if (IsGrpcTarget(endpoint)) continue;
    const std::vector<std::string> found = LookUp(endpoint);
    addresses.insert(addresses.end(), found.begin(), found.end());
  }
  if (addresses.empty()) return GrpcTarget(endpoints[0]);
  const auto is_ipv4 = [](const std::string& address) { return address[0] != '['; };
  if (std::all_of(addresses.begin(), addresses.end(), is_ipv4)) {
    return absl::StrCat("ipv4:", absl::StrJoin(addresses, ","));
  }
  // "ipv6:" takes IPv4 addresses in the form [::ffff:ADDRESS].
  for (std::string& address : addresses) {
    if (is_ipv4(address)) address = "[::ffff:" + address.insert(address.rfind(':'), "]");
    address = Escaped(address);
  }
  return absl::StrCat("ipv6:", absl::StrJoin(addresses, ","));
}

}  // namespace holdfast
