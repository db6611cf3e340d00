#include "cli/security/cluster_prepare.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/errno_status.h"
#include "base/printable.h"
#include "base/private_files.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "server/auth/secret.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/config/member_address.h"
#include "server/config/serve_config.h"
#include "server/net/tls/certificate_directory.h"
#include "server/services/backup/backup_keys.h"

namespace holdfast {
namespace {

struct PrepareArguments {
  std::string members;
  std::string directory = "cluster";
};

using PreparedFiles = std::map<std::string, std::string>;  // contents by name

// A token in a file must not look like a stored one.
std::string NewFileToken() {
  return auth::NewSecret().substr(sizeof(auth::kSecretPrefix) - 1) + "\n";
}

std::string PreparedSettings(const InitialNode& node, const std::vector<InitialNode>& nodes) {
  return absl::StrCat(
      "# Settings of this Holdfast node. `holdfast serve --help` lists all of them.\n"
      "data-dir = /var/lib/holdfast\n"
      "node-id = ",
      node.node, "\ninitial-cluster = ", InitialClusterText(nodes),
      "\nlisten-http = ", node.address.substr(0, node.address.rfind(':')),
      ":7480\n"
      "listen-beanstalk = none\n"
      "tls-dir = /etc/holdfast\n"
      "auth = required\n"
      "tokens-dir = /etc/holdfast\n");
}

absl::Status WritePreparedFiles(const std::string& folder, const PreparedFiles& files) {
  for (const auto& [name, content] : files) {
    RETURN_IF_ERROR(ReplaceFile(folder, name, content, Durability::kSynced));
  }
  return absl::OkStatus();
}

// `home` is the absolute path that `draft` will have.
absl::Status FillPreparedFolder(const std::string& draft, const std::vector<InitialNode>& nodes,
                                const std::filesystem::path& home) {
  CertificateOrder order;
  order.directory = draft + "/certs";
  order.nodes = {InitialClusterText(nodes)};
  RETURN_IF_ERROR(CreateCertificates(order).status());
  const std::string endpoints = absl::StrJoin(
      nodes, ",", [](std::string* out, const InitialNode& node) { out->append(node.address); });
  PreparedFiles kept = {{"admin.token", NewFileToken()},
                        {"backup.key", BackupKey::Draw().Text() + "\n"}};
  const std::string backup_token = NewFileToken();
  for (const InitialNode& node : nodes) {
    const std::string name = absl::StrCat("node-", node.node);
    PreparedFiles files = kept;
    files["holdfast.conf"] = PreparedSettings(node, nodes);
    files["backup.token"] = backup_token;
    files["backup.env"] = absl::StrCat("HOLDFAST_ENDPOINT=", endpoints,
                                       "\nHOLDFAST_CA=/etc/holdfast/ca.pem\n"
                                       "HOLDFAST_TOKEN_FILE=/etc/holdfast/backup.token\n");
    for (const std::string& file : {std::string("ca.pem"), name + ".pem", name + ".key"}) {
      ASSIGN_OR_RETURN(files[file], ReadIfThere(absl::StrCat(order.directory, "/", file)));
    }
    const std::string folder = absl::StrCat(draft, "/", name);
    if (mkdir(folder.c_str(), 0700) != 0) return ErrnoStatus(errno, "cannot create " + folder);
    RETURN_IF_ERROR(WritePreparedFiles(folder, files));
  }
  kept["admin.env"] = absl::StrCat(
      "export HOLDFAST_ENDPOINT=", ShellWord(endpoints),
      "\nexport HOLDFAST_CA=", ShellWord((home / "certs/ca.pem").string()),
      "\nexport HOLDFAST_TOKEN_FILE=", ShellWord((home / "admin.token").string()), "\n");
  return WritePreparedFiles(draft, kept);
}

absl::Status PrepareCluster(const PrepareArguments& arguments) {
  ASSIGN_OR_RETURN(const std::vector<InitialNode> nodes, ParseInitialCluster(arguments.members));
  if (nodes.empty() || arguments.directory.empty()) {
    return absl::InvalidArgumentError("the members and --dir must not be empty");
  }
  for (const InitialNode& node : nodes) RETURN_IF_ERROR(CheckMemberAddress(node.address));
  const std::string what = "cannot create " + Printable(arguments.directory);
  std::error_code error;
  std::filesystem::path home = std::filesystem::absolute(arguments.directory, error);
  if (error) return ErrnoStatus(error.value(), what);
  if (!home.has_filename()) home = home.parent_path();
  if (std::filesystem::exists(home, error)) {
    return absl::AlreadyExistsError(
        what + ": it exists, and may hold a cluster's keys. For another cluster, set --dir");
  }
  CreatePrivateFiles();
  std::string draft = home.string() + ".unfinished-" + std::string(6, 'X');
  if (mkdtemp(draft.data()) == nullptr) return ErrnoStatus(errno, what);
  absl::Status status = FillPreparedFolder(draft, nodes, home);
  if (status.ok() && std::rename(draft.c_str(), home.c_str()) != 0)
    status = ErrnoStatus(errno, what);
  if (status.ok()) return SyncDirectory(home.parent_path().string());
  std::filesystem::remove_all(draft, error);
  return status;
}

void RunClusterPrepare(const PrepareArguments& arguments, CliContext* context) {
  const absl::Status status = PrepareCluster(arguments);
  if (absl::IsInvalidArgument(status)) return context->Misuse(status);
  // The context would take other codes for a node's response.
  if (!status.ok()) return context->Fail(absl::FailedPreconditionError(status.message()));
  if (context->json()) return context->PrintJson({{"dir", arguments.directory}});
  context->Say(absl::StrCat("Created the folder '", Printable(arguments.directory),
                            "'. Copy the files in each node-ID to /etc/holdfast on that node."));
  context->Say(
      "Keep the folder safe, outside the cluster: without backup.key, no backup can be read.");
}

}  // namespace

void AddClusterPrepareCommand(CLI::App* cluster, CliContext* context) {
  CLI::App* const command = cluster->add_subcommand(
      "prepare", "Writes the settings, certificates, tokens and backup key for a new cluster");
  const auto arguments = std::make_shared<PrepareArguments>();
  command
      ->add_option("members", arguments->members,
                   "As for --initial-cluster: 1=HOST:PORT,2=HOST:PORT,...")
      ->required();
  command->add_option("--dir", arguments->directory, "A new directory for the files")
      ->capture_default_str();
  command->callback([arguments, context] { RunClusterPrepare(*arguments, context); });
}

}  // namespace holdfast
