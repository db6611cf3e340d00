#include "cli/cluster/health_command.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "cli/cluster/cluster_health.h"
#include "cli/flags/tls_failure.h"
#include "proto/grpc/health.pb.h"

namespace holdfast {
namespace {

// A node that serves answers at once; one that waits for others takes a second.
constexpr absl::Duration kAnswerWithin = absl::Seconds(3);
constexpr absl::Duration kAskEvery = absl::Milliseconds(200);

struct HealthArguments {
  bool cluster = false;
  std::optional<absl::Duration> wait;
};

struct Health {
  int exit_code = kExitOk;
  std::string text;
};

// An error names a reason if a node has given it; else none has answered.
Health FromError(const absl::Status& status, const Client& client) {
  const std::string message(status.message());
  if (IsForeign(status)) return {.exit_code = kExitUnreachable, .text = message};
  if (DetailsOf(status).reason.empty()) {
    if (const std::string why = WhyTlsFails(status, client.options()); !why.empty()) {
      return {.exit_code = kExitUnreachable, .text = why};
    }
    return {.exit_code = kExitUnreachable,
            .text = absl::StrCat("no answer from ", client.options().endpoint, ": ", message)};
  }
  return {.exit_code = kExitNotReady, .text = message};
}

// The health service needs no token, but it does not say why a node is not ready.
Health AskWithoutToken(Client* client) {
  using grpc::health::v1::HealthCheckResponse;
  const auto answer = client->Call<HealthCheckResponse>("/grpc.health.v1.Health/Check",
                                                        grpc::health::v1::HealthCheckRequest());
  if (!answer.ok()) return FromError(answer.status(), *client);
  if (answer->status() == HealthCheckResponse::SERVING)
    return {.exit_code = kExitOk, .text = "the node serves"};
  return {.exit_code = kExitNotReady, .text = "the node is not ready, or is stopping"};
}

Health AskNode(Client* client) {
  const absl::StatusOr<v1::NodeInfo> node = client->GetNodeInfo();
  if (absl::IsUnauthenticated(node.status()) && client->options().credentials.token.empty()) {
    return AskWithoutToken(client);
  }
  if (!node.ok()) return FromError(node.status(), *client);
  const std::string name = absl::StrCat("node ", node->node_id());
  if (node->draining()) return {.exit_code = kExitNotReady, .text = name + " is stopping"};
  if (node->ready()) return {.exit_code = kExitOk, .text = name + " serves"};
  return {.exit_code = kExitNotReady,
          .text = name +
                  " is not ready: it is waiting for leaders, is catching up, or has a sick disk"};
}

Health AskCluster(Client* client) {
  const auto view = client->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (!view.ok()) return FromError(view.status(), *client);
  const ClusterHealth health = HealthOf(*view);
  if (health.exit_code == kExitNoLeader) return {.exit_code = kExitNoLeader, .text = health.text};
  return {.exit_code = kExitOk, .text = health.text.empty() ? "the cluster serves" : health.text};
}

void RunHealth(CliContext* context, const HealthArguments& arguments) {
  const MonotonicTime deadline =
      MonotonicTime::Now() + arguments.wait.value_or(absl::ZeroDuration());
  Client::Options options = context->client().options();
  if (context->exit_code() == kExitUsage) return;
  options.timeout = std::min(options.timeout, kAnswerWithin);
  Client client(options);
  Health health;
  for (;;) {
    health = arguments.cluster ? AskCluster(&client) : AskNode(&client);
    if (health.exit_code == kExitOk || MonotonicTime::Now() >= deadline) break;
    absl::Notification never;
    never.WaitForNotificationWithTimeout(kAskEvery);
  }
  if (context->json()) {
    context->PrintJson({{"serves", health.exit_code == kExitOk}, {"text", health.text}});
  } else {
    std::fprintf(health.exit_code == kExitOk ? stdout : stderr, "%s\n",
                 Printable(health.text).c_str());
  }
  context->SetExit(health.exit_code);
}

}  // namespace

void AddHealthCommand(CLI::App* app, CliContext* context) {
  CLI::App* const command = app->add_subcommand(
      "health", "Checks whether a node serves. If not, prints the reason and exits with an error");
  auto arguments = std::make_shared<HealthArguments>();
  command->add_flag("--cluster", arguments->cluster,
                    "Check that every shard has a leader, and that a majority has healthy disks");
  AddDuration(command, "--wait", &arguments->wait,
              "How long to wait until it serves; default: no wait");
  command->callback([context, arguments] { RunHealth(context, *arguments); });
}

}  // namespace holdfast
