#include "cli/security/security_commands.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/version.h"
#include "cli/flags/context.h"
#include "cli/security/bill_of_materials.h"
#include "cli/security/cluster_check.h"
#include "cli/security/cluster_prepare.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/certificate_directory.h"

namespace holdfast {
namespace {

void RunCertCreate(const CertificateOrder& order, CliContext* context) {
  const auto created = CreateCertificates(order);
  if (absl::IsInvalidArgument(created.status())) return context->Misuse(created.status());
  // The context would take other codes for a node's answer.
  if (!created.ok())
    return context->Fail(absl::FailedPreconditionError(created.status().message()));
  for (const CreatedCertificate& one : *created) {
    const std::string expiry =
        absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", one.expiry, absl::UTCTimeZone());
    if (context->json()) {
      context->PrintJson({{"cert", one.cert_path}, {"key", one.key_path}, {"expire_time", expiry}});
    } else {
      std::printf("created %s and %s, valid until %.10s\n", Printable(one.cert_path).c_str(),
                  Printable(one.key_path).c_str(), expiry.c_str());
    }
    if (one.warning.empty()) continue;
    std::fprintf(stderr, "holdfast: warning: %s %s\n", Printable(one.cert_path).c_str(),
                 one.warning.c_str());
  }
}

void AddCertCommands(CLI::App* app, CliContext* context) {
  CLI::App* const group = app->add_subcommand("cert", "Creates certificates for TLS");
  group->require_subcommand(1);
  CLI::App* const create = group->add_subcommand(
      "create", "Creates certificates for nodes and clients, and a CA if the directory has none");
  const auto order = std::make_shared<CertificateOrder>();
  create->add_option("--dir", order->directory, "The directory of the CA and the certificates")
      ->capture_default_str();
  create
      ->add_option("--node", order->nodes,
                   "A node, with the names and addresses at which clients reach it. Default: node "
                   "1 on loopback")
      ->type_name("ID[=HOST,...]");
  create->add_option("--client", order->clients, "A client's name")
      ->type_name("NAME")
      ->delimiter(',');
  create->add_option("--cluster", order->cluster,
                     "The cluster's name, for a new CA. Default: holdfast");
  create->add_option("--days", order->days, "How long the certificates are valid")
      ->capture_default_str()
      ->check(CLI::Range(1, CertificateAuthority::kLifetimeDays));
  create->add_flag("--replace", order->replaces,
                   "Replace existing certificates, but never the CA. A --node without hosts keeps "
                   "its names and addresses");
  create->callback([order, context] { RunCertCreate(*order, context); });
}

void PrintLinkedLibraries(const CliContext& context) {
  const nlohmann::json libraries = nlohmann::json::parse(LinkedLibrariesJson());
  if (context.json()) return context.PrintJson({{"version", kVersion}, {"libraries", libraries}});
  std::printf("holdfast %s\n", kVersion);
  for (const nlohmann::json& library : libraries) {
    std::printf("  %-16s %s\n", library.value("name", "").c_str(),
                library.value("version", "").c_str());
  }
}

// Without a time or a serial number, so that builds are reproducible.
void PrintBillOfMaterials(const CliContext& context) {
  const nlohmann::json self = {
      {"type", "application"}, {"name", "holdfast"}, {"version", kVersion}};
  context.PrintJson({{"bomFormat", "CycloneDX"},
                     {"specVersion", "1.5"},
                     {"version", 1},
                     {"metadata", {{"component", self}}},
                     {"components", nlohmann::json::parse(LinkedLibrariesJson())}});
}

}  // namespace

void AddSecurityCommands(CLI::App* app, CliContext* context) {
  AddCertCommands(app, context);
  AddClusterPrepareCommand(app->get_subcommand("cluster"), context);
  AddClusterCheckCommand(app->get_subcommand("cluster"), context);
  CLI::App* const version = app->get_subcommand("version");
  // Each flag replaces the command's action.
  const auto add = [=](const char* flag, void (*print)(const CliContext&), const char* help) {
    return version->add_flag_callback(
        flag, [=] { version->callback([=] { print(*context); }); }, help);
  };
  add("--libraries", PrintLinkedLibraries, "List the linked libraries with their versions");
  add("--sbom", PrintBillOfMaterials, "Print the same list as a CycloneDX document")
      ->excludes("--libraries");
}

}  // namespace holdfast
