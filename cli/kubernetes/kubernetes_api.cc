#include "cli/kubernetes/kubernetes_api.h"

#include <cstdlib>
#include <fstream>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "server/net/http_client/document_fetcher.h"

namespace holdfast {
namespace {

constexpr char kServiceAccountFolder[] = "/var/run/secrets/kubernetes.io/serviceaccount/";
constexpr size_t kKubernetesListBytesMax = size_t{32} << 20;

absl::StatusOr<std::string> FetchFromKubernetes(const KubernetesQuery& query) {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");
  std::string space;
  std::ifstream(absl::StrCat(kServiceAccountFolder, "namespace")) >> space;
  if (host == nullptr || port == nullptr || space.empty()) {
    return absl::FailedPreconditionError("this command needs a pod with a service account token");
  }
  const std::string address = absl::StrContains(host, ":") ? absl::StrCat("[", host, "]") : host;
  absl::StatusOr<std::string> text;
  absl::Notification done;
  DocumentFetcher fetcher(
      {.url = absl::StrCat("https://", address, ":", port, "/", query.api, "/namespaces/", space,
                           "/", query.resource, "?", query.selector),
       .ca_file = absl::StrCat(kServiceAccountFolder, "ca.crt"),
       .ca_flag = "the service account's ca.crt",
       .token_file = absl::StrCat(kServiceAccountFolder, "token"),
       .bytes_max = kKubernetesListBytesMax});
  fetcher.Fetch([&](absl::StatusOr<std::string> fetched) {
    text = std::move(fetched);
    done.Notify();
  });
  done.WaitForNotification();
  return text;
}

}  // namespace

absl::StatusOr<KubernetesObjects> ListKubernetesObjects(const KubernetesQuery& query) {
  const auto failure = [&query](absl::string_view cause) {
    return absl::FailedPreconditionError(
        absl::StrCat("could not list ", query.resource, " at the Kubernetes API server: ", cause));
  };
  const absl::StatusOr<std::string> text = FetchFromKubernetes(query);
  if (!text.ok()) return failure(text.status().message());
  const nlohmann::json list = nlohmann::json::parse(*text, nullptr, /*allow_exceptions=*/false);
  const auto items = list.find("items");
  if (items == list.end()) return failure("the response is not a list");
  return KubernetesObjects(items->begin(), items->end());
}

}  // namespace holdfast
