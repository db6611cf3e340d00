#include "server/net/tls/certificate_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/errno_status.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/config/address.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/node_name.h"

namespace holdfast {
namespace {

using HostsByNode = std::map<uint64_t, std::vector<std::string>>;

absl::Status WrongCertificateFlag(const char* flag, const std::string& text, const char* why) {
  return absl::InvalidArgumentError(absl::StrCat(flag, ": '", Printable(text), "' ", why));
}

// Drops the port and the brackets of an address.
absl::StatusOr<std::string> ParseCertificateHost(const std::string& text) {
  std::string host = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  if (!CertificateAuthority::IsHost(host) && IsHostAndPort(host, 0)) host.resize(host.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.ends_with('.')) host.pop_back();
  if (CertificateAuthority::IsHost(host)) return host;
  return WrongCertificateFlag("--node", text, "is neither a host name nor an IP address");
}

// Each host belongs to the last id before it.
absl::Status ParseCertificateNodes(const std::string& text, HostsByNode* nodes) {
  constexpr char kForm[] = "is not ID or ID=HOST,..., with an id of 1 or more";
  std::vector<std::string>* hosts = nullptr;
  const std::vector<std::string> parts = absl::StrSplit(text, ',', absl::SkipWhitespace());
  for (std::string part : parts) {
    const size_t equals = part.find('=');
    int64_t id = 0;
    if (absl::SimpleAtoi(part.substr(0, equals), &id) && id > 0) {
      hosts = &(*nodes)[static_cast<uint64_t>(id)];
      if (equals == std::string::npos) continue;
      part.erase(0, equals + 1);
    }
    if (hosts == nullptr) break;
    ASSIGN_OR_RETURN(hosts->emplace_back(), ParseCertificateHost(part));
  }
  return hosts == nullptr ? WrongCertificateFlag("--node", text, kForm) : absl::OkStatus();
}

absl::Status CheckCertificateNames(const CertificateOrder& order) {
  if (!order.cluster.empty() && !IsPlainCertificateName(order.cluster)) {
    return WrongCertificateFlag("--cluster", order.cluster,
                                "is not 1 to 64 letters, digits and -_.");
  }
  for (const std::string& name : order.clients) {
    std::string plain = name;
    std::replace(plain.begin(), plain.end(), '@', '.');
    if (!IsPlainCertificateName(plain)) {
      return WrongCertificateFlag("--client", name, "is not 1 to 64 letters, digits and -_.@");
    }
  }
  return absl::OkStatus();
}

bool HasCertificateOrKey(const std::string& stem) {
  return access((stem + ".pem").c_str(), F_OK) == 0 || access((stem + ".key").c_str(), F_OK) == 0;
}

// A running node sees the old file or the new one, and can still read it after root renews it.
absl::Status WritePemFile(const std::string& path, mode_t mode, const std::string& text) {
  const std::string what = absl::StrCat("cannot write '", Printable(path), "'");
  std::string temporary = path + "." + std::string(6, 'X');
  const int fd = mkostemp(temporary.data(), O_CLOEXEC);
  if (fd < 0) return ErrnoStatus(errno, what);
  struct stat old = {};
  const bool existed = stat(path.c_str(), &old) == 0;
  errno = ENOSPC;  // the reason for a short write
  const bool is_done = write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
                       (!existed || fchown(fd, old.st_uid, old.st_gid) == 0) &&
                       fchmod(fd, existed ? old.st_mode & 0777 : mode) == 0 && fsync(fd) == 0 &&
                       std::rename(temporary.c_str(), path.c_str()) == 0;
  const absl::Status status = is_done ? absl::OkStatus() : ErrnoStatus(errno, what);
  close(fd);
  if (!is_done) unlink(temporary.c_str());
  return status;
}

absl::StatusOr<CertificateAuthority> AuthorityAt(const std::string& stem,
                                                 const CertificateOrder& order) {
  if (!HasCertificateOrKey(stem)) {
    return CertificateAuthority::Create(order.cluster.empty() ? "holdfast" : order.cluster);
  }
  ASSIGN_OR_RETURN(const PemFile certificate, PemFile::Read(stem + ".pem"));
  ASSIGN_OR_RETURN(const PemFile key, PemFile::Read(stem + ".key"));
  return CertificateAuthority::Load(certificate, key);
}

// Empty if there is no usable certificate. It may have expired.
std::set<std::string> HostsOfFirstCertificate(const absl::StatusOr<PemFile>& file) {
  if (!file.ok()) return {};
  const absl::StatusOr<CertificateList> chain = file->Certificates();
  if (!chain.ok()) return {};
  std::set<std::string> hosts = CertificateHosts(chain->front().get());
  std::erase_if(hosts, [](const std::string& host) { return !CertificateAuthority::IsHost(host); });
  return hosts;
}

std::string RenewalWarning(std::set<std::string> old_hosts, const std::vector<std::string>& ordered,
                           const CertificateAuthority::Issued& renewed) {
  if (old_hosts.empty() && ordered.empty()) {
    return "had no earlier certificate to take names from, so it is valid only for localhost. To "
           "add names, use --node ID=HOST,...";
  }
  // The certificate has them in their usual spelling, which `ordered` may not.
  for (const std::string& host :
       HostsOfFirstCertificate(PemFile{.name = "", .text = renewed.cert_pem}))
    old_hosts.erase(host);
  if (old_hosts.empty()) return "";
  return absl::StrCat("is no longer valid for ", absl::StrJoin(old_hosts, ", "),
                      ". If clients still use that, add it to --node and run the command again");
}

absl::StatusOr<std::vector<CreatedCertificate>> FillCertificateDirectory(
    const CertificateOrder& order, const HostsByNode& nodes) {
  const std::string folder = order.directory + (order.directory.ends_with('/') ? "" : "/");
  ASSIGN_OR_RETURN(const CertificateAuthority authority, AuthorityAt(folder + "ca", order));
  if (!order.cluster.empty() && order.cluster != authority.cluster()) {
    return absl::InvalidArgumentError(absl::StrCat("the CA in '", Printable(folder),
                                                   "' is for cluster ", authority.cluster(),
                                                   ": give each cluster a separate directory"));
  }
  // By path without the extension, which puts the CA first.
  std::map<std::string, CertificateAuthority::Issued> issued;
  if (!HasCertificateOrKey(folder + "ca")) issued[folder + "ca"] = authority.Export();
  std::map<std::string, std::string> warnings;
  for (const auto& [id, hosts] : nodes) {
    const std::string stem = absl::StrCat(folder, "node-", id);
    const std::set<std::string> old_hosts = HostsOfFirstCertificate(PemFile::Read(stem + ".pem"));
    issued[stem] = authority.IssueForNode(
        id, hosts.empty() ? std::vector<std::string>(old_hosts.begin(), old_hosts.end()) : hosts,
        order.days);
    if (order.replaces) warnings[stem] = RenewalWarning(old_hosts, hosts, issued[stem]);
  }
  for (const std::string& name : order.clients) {
    issued[absl::StrCat(folder, "client-", name)] = authority.IssueForClient(name, order.days);
  }
  for (const auto& [stem, pair] : issued) {
    if (order.replaces || !HasCertificateOrKey(stem)) continue;
    return absl::AlreadyExistsError(
        absl::StrCat("'", Printable(stem), ".pem' or its key exists: add --replace to renew it"));
  }
  std::vector<CreatedCertificate> created;
  for (const auto& [stem, pair] : issued) {
    created.push_back({.cert_path = stem + ".pem",
                       .key_path = stem + ".key",
                       .expiry = pair.expiry,
                       .warning = warnings[stem]});
    RETURN_IF_ERROR(WritePemFile(created.back().key_path, 0600, pair.key_pem));
    RETURN_IF_ERROR(WritePemFile(created.back().cert_path, 0644, pair.cert_pem));
  }
  return created;
}

}  // namespace

absl::StatusOr<std::vector<CreatedCertificate>> CreateCertificates(const CertificateOrder& order) {
  RETURN_IF_ERROR(CheckCertificateNames(order));
  HostsByNode nodes;
  for (const std::string& text : order.nodes) RETURN_IF_ERROR(ParseCertificateNodes(text, &nodes));
  if (nodes.empty() && order.clients.empty()) nodes[1] = {};
  const std::string what =
      absl::StrCat("cannot use the directory '", Printable(order.directory), "'");
  std::error_code error;
  std::filesystem::create_directories(order.directory, error);
  if (error) return ErrnoStatus(error.value(), what);
  const int fd = open(order.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return ErrnoStatus(errno, what);
  // Some file systems can neither lock nor sync a directory. The files are good there, too.
  flock(fd, LOCK_EX);
  auto created = FillCertificateDirectory(order, nodes);
  fsync(fd);
  close(fd);
  return created;
}

}  // namespace holdfast
