#include "server/auth/permissions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "queue/model/command.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

constexpr const char* kPermissionNames[] = {"enqueue", "work",   "inspect", "manage",
                                            "monitor", "backup", "admin"};
// An empty scope would mean all queues.
constexpr char kScopeOfNoQueue[] = ",";

std::vector<QueuePattern> DisjointPatterns(std::vector<QueuePattern> patterns) {
  std::sort(patterns.begin(), patterns.end(), [](const QueuePattern& a, const QueuePattern& b) {
    return a.stem != b.stem ? a.stem < b.stem : a.is_prefix && !b.is_prefix;
  });
  std::vector<QueuePattern> kept;
  for (QueuePattern& pattern : patterns) {
    if (kept.empty() || !kept.back().Matches(pattern.stem)) kept.push_back(std::move(pattern));
  }
  return kept;
}

std::string ScopeOfPatterns(const std::vector<QueuePattern>& patterns) {
  if (patterns.empty()) return kScopeOfNoQueue;
  std::string scope;
  for (const QueuePattern& pattern : patterns) {
    absl::StrAppend(&scope, scope.empty() ? "" : ",", pattern.Text());
  }
  return scope == "*" ? "" : scope;
}

}  // namespace

const char* NameOf(Permission permission) {
  return kPermissionNames[static_cast<size_t>(permission)];
}

absl::StatusOr<Permissions> Permissions::Parse(const std::vector<std::string>& texts) {
  Permissions parsed;
  size_t bytes = 0;
  for (const std::string& text : texts) {
    for (const absl::string_view entry :
         absl::StrSplit(text, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty())) {
      bytes += entry.size();
      if (parsed.entries_.size() == kEntriesMax || bytes > kBytesMax) {
        return absl::InvalidArgumentError(
            absl::StrCat("has more than ", kEntriesMax, " permissions or ", kBytesMax,
                         " bytes: use a pattern such as work:mail.*"));
      }
      RETURN_IF_ERROR(parsed.Add(std::string(entry)));
    }
  }
  if (parsed.MayAny(Permission::kAdmin)) parsed.patterns_.fill({{.stem = "", .is_prefix = true}});
  for (size_t kind = 0; kind < kKinds; ++kind) {
    parsed.patterns_[kind] = DisjointPatterns(std::move(parsed.patterns_[kind]));
    parsed.scopes_[kind] = ScopeOfPatterns(parsed.patterns_[kind]);
  }
  return parsed;
}

Permissions Permissions::Admin() { return *Parse({"admin"}); }

absl::Status Permissions::Add(const std::string& entry) {
  const auto wrong = [&entry](const std::string& why) {
    // Escapes can make it four times as long, and gRPC clients drop a large status.
    constexpr size_t kShownBytesMax = 256;
    std::string shown = WithoutSecrets(entry);
    if (shown.size() > kShownBytesMax) shown = shown.substr(0, kShownBytesMax) + "...";
    return absl::InvalidArgumentError(
        absl::StrCat("has the entry '", Printable(shown), "', which ", why));
  };
  const size_t colon = entry.find(':');
  const std::string name = absl::AsciiStrToLower(entry.substr(0, colon));
  const auto kind = static_cast<size_t>(
      std::find(std::begin(kPermissionNames), std::end(kPermissionNames), name) - kPermissionNames);
  if (kind == kKinds)
    return wrong("must begin with enqueue, work, inspect, manage, monitor, backup or admin");
  QueuePattern pattern = {.stem = "", .is_prefix = true};
  if (IsForQueues(static_cast<Permission>(kind))) {
    const std::string text = colon == std::string::npos ? "" : entry.substr(colon + 1);
    if (text.empty()) return wrong("needs queues, as in " + name + ":mail.* or " + name + ":*");
    pattern.is_prefix = text.ends_with('*');
    pattern.stem = text.substr(0, text.size() - (pattern.is_prefix ? 1 : 0));
    if (text != "*" && !IsValidQueueName(pattern.stem)) {
      return wrong("must name a queue, or the start of a name followed by one *");
    }
    entries_.push_back(name + ":" + text);
  } else {
    if (colon != std::string::npos) return wrong("applies to the cluster and takes no queues");
    entries_.push_back(name);
  }
  patterns_[kind].push_back(std::move(pattern));
  return absl::OkStatus();
}

bool Permissions::May(Permission permission, std::string_view queue) const {
  const std::vector<QueuePattern>& patterns = PatternsOf(permission);
  return std::any_of(patterns.begin(), patterns.end(),
                     [queue](const QueuePattern& pattern) { return pattern.Matches(queue); });
}

bool Permissions::MayAll(Permission permission) const {
  return MayAny(permission) && PatternsOf(permission).front().stem.empty();
}

std::vector<QueuePattern> Permissions::KnownPatterns() const {
  std::vector<QueuePattern> all;
  for (size_t kind = 0; IsForQueues(static_cast<Permission>(kind)); ++kind) {
    all.insert(all.end(), patterns_[kind].begin(), patterns_[kind].end());
  }
  return DisjointPatterns(std::move(all));
}

bool Permissions::Knows(std::string_view queue) const {
  return May(Permission::kEnqueue, queue) || May(Permission::kWork, queue) ||
         May(Permission::kInspect, queue) || May(Permission::kManage, queue);
}

}  // namespace holdfast::auth
