#include "server/net/http_client/push_resolver.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

constexpr size_t kPushHostsMax = 1024;
constexpr size_t kHostAddressesMax = 16;
constexpr int64_t kAddressesAreKeptMicros = 5'000'000;
constexpr int64_t kFailedLookupIsKeptMicros = 1'000'000;

// The families take turns, so that a broken one does not use up a request's time.
PushResolver::Addresses AddressesFoundFor(const std::string& host,
                                          const absl::StatusOr<std::vector<std::string>>& found) {
  std::vector<PushAddress> families[2];
  for (const std::string& text : found.value_or(std::vector<std::string>())) {
    if (const std::optional<PushAddress> address = PushAddress::Parse(text)) {
      const bool is_first = families[0].empty() || families[0][0].is_ipv4() == address->is_ipv4();
      families[is_first ? 0 : 1].push_back(*address);
    }
  }
  std::vector<PushAddress> addresses;
  for (size_t i = 0; i < kHostAddressesMax; ++i) {
    for (const std::vector<PushAddress>& family : families) {
      if (i < family.size() && addresses.size() < kHostAddressesMax) addresses.push_back(family[i]);
    }
  }
  if (!addresses.empty()) return addresses;
  return absl::UnavailableError(
      absl::StrCat("could not resolve ", host, ": ",
                   found.ok() ? "it has no address" : found.status().message()));
}

// Empty if the host needs a lookup. RFC 6761, 6.3 reserves localhost and the names below it.
std::vector<PushAddress> AddressesKnownFor(std::string host) {
  if (const std::optional<PushAddress> address = PushAddress::Parse(host)) return {*address};
  if (host.ends_with('.')) host.pop_back();
  if (host != "localhost" && !host.ends_with(".localhost")) return {};
  const uint8_t four[] = {127, 0, 0, 1};
  PushAddress six;
  six.bytes.back() = 1;
  return {PushAddress::OfIpv4(four), six};
}

}  // namespace

void PushResolver::Resolve(const std::string& host, Waiter* waiter) {
  if (std::vector<PushAddress> known = AddressesKnownFor(host); !known.empty()) {
    return waiter->OnResolved(std::move(known));
  }
  if (const auto kept = kept_.find(host);
      kept != kept_.end() && kept->second.until_micros > loop_->MonotonicMicros()) {
    return waiter->OnResolved(kept->second.addresses);
  }
  if (lookups_.size() >= kPushHostsMax && !lookups_.contains(host)) {
    return waiter->OnResolved(absl::ResourceExhaustedError("the node is resolving too many names"));
  }
  const auto [lookup, is_new] = lookups_.try_emplace(host);
  lookup->second.push_back(waiter);
  if (!is_new) return;
  if (names_ == nullptr) names_ = make_names_();
  names_->Resolve(host, [loop = loop_, weak = std::weak_ptr(self_),
                         host](const absl::StatusOr<std::vector<std::string>>& found) {
    loop->Post([weak, host, addresses = AddressesFoundFor(host, found)] {
      if (const auto self = weak.lock()) (*self)->Finish(host, addresses);
    });
  });
}

void PushResolver::Cancel(const std::string& host, Waiter* waiter) {
  const auto lookup = lookups_.find(host);
  if (lookup != lookups_.end()) lookup->second.remove(waiter);
}

void PushResolver::Demote(const std::string& host, const PushAddress& address) {
  const auto kept = kept_.find(host);
  if (kept == kept_.end() || !kept->second.addresses.ok()) return;
  if (std::erase(*kept->second.addresses, address) > 0) kept->second.addresses->push_back(address);
}

void PushResolver::Finish(const std::string& host, const Addresses& addresses) {
  if (kept_.size() >= kPushHostsMax) kept_.clear();
  const int64_t micros = addresses.ok() ? kAddressesAreKeptMicros : kFailedLookupIsKeptMicros;
  kept_[host] = {addresses, loop_->MonotonicMicros() + micros};
  const auto lookup = lookups_.extract(host);
  for (Waiter* const waiter : lookup.mapped()) waiter->OnResolved(addresses);
}

}  // namespace holdfast
