#include "cli/grpc_resolver.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>

#include "cli/work/child_process.h"
#include "server/config/search_list.h"

namespace holdfast {
namespace {

bool NamesDnsServer(std::string_view text) {
  constexpr std::string_view kStart = "dns://";
  for (size_t at = text.find(kStart); at != std::string_view::npos; at = text.find(kStart, at)) {
    at += kStart.size();
    if (!text.substr(at).starts_with('/')) return true;
  }
  return false;
}

}  // namespace

void ChooseGrpcResolver(std::span<char* const> arguments) {
  const char* const endpoints = std::getenv("HOLDFAST_ENDPOINT");
  if (endpoints != nullptr && NamesDnsServer(endpoints)) return;
  if (std::ranges::any_of(arguments, NamesDnsServer)) return;
  if (SystemSearchList(ReadResolvConf()).domains.empty()) return;
  const size_t equals = kChosenGrpcResolver.find('=');
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread exists yet
  setenv(std::string(kChosenGrpcResolver.substr(0, equals)).c_str(),
         std::string(kChosenGrpcResolver.substr(equals + 1)).c_str(), /*replace=*/0);
}

}  // namespace holdfast
