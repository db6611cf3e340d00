#include "cli/flags/default_roots.h"

#include <grpc/grpc_security.h>
#include <grpc/support/string_util.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <set>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/input_file.h"
#include "server/net/tls/system_roots.h"

namespace holdfast {
namespace {

constexpr size_t kRootFileBytesMax = 16 << 20;
constexpr size_t kRootFilesMax = 10'000;

bool HasGrpcRootSetting() {
  const char* const file = std::getenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH");
  const char* const folder = std::getenv("GRPC_SYSTEM_SSL_ROOTS_DIR");
  return (file != nullptr && access(file, R_OK) == 0) || (folder != nullptr && *folder != '\0') ||
         std::getenv("GRPC_NOT_USE_SYSTEM_SSL_ROOTS") != nullptr;
}

// The bundle is first, because gRPC ignores all that follows a damaged certificate.
std::vector<std::string> ListRootFiles(const SystemRootPaths& paths) {
  std::vector<std::string> files = {paths.bundle, paths.file};
  for (const absl::string_view folder : absl::StrSplit(paths.folders, ':', absl::SkipEmpty())) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(std::string(folder), error), end;
         entry != end && files.size() < kRootFilesMax; entry.increment(error)) {
      if (entry->is_regular_file(error)) files.push_back(entry->path().string());
    }
  }
  return files;
}

// Drops duplicates: a folder often repeats the bundle twice, and OpenSSL parses slowly.
std::string ReadDistinctRoots(const std::vector<std::string>& paths) {
  std::set<std::string> seen;
  std::string roots;
  for (const std::string& path : paths) {
    absl::StatusOr<InputFile> file = InputFile::Open(path);
    const std::string text = file.ok() ? file->ReadAll(kRootFileBytesMax).value_or("") : "";
    for (const absl::string_view block : absl::StrSplit(text, "-----BEGIN ")) {
      constexpr absl::string_view kEnd = "CERTIFICATE-----";
      const size_t end = block.find(kEnd, block.find("-----END "));
      if (end == absl::string_view::npos) continue;
      const auto [root, is_new] = seen.emplace(block.substr(0, end + kEnd.size()));
      if (is_new) absl::StrAppend(&roots, "-----BEGIN ", *root, "\n");
    }
  }
  return roots;
}

const std::string& DefaultRootsPem() {
  static const auto* const kPem =
      new std::string(ReadDistinctRoots(ListRootFiles(FindSystemRoots())));
  return *kPem;
}

}  // namespace

void InstallDefaultRoots() {
  if (HasGrpcRootSetting()) return;
  if (DefaultRootsPem().empty()) {
    const SystemRootPaths paths = FindSystemRoots();
    std::cerr << "holdfast: cannot verify the server: found no CA certificates in " << paths.file
              << (paths.file.empty() || paths.folders.empty() ? "" : " or ") << paths.folders
              << ". Pass --ca FILE, set SSL_CERT_FILE, or install ca-certificates\n";
    return;
  }
  // gRPC parses its default roots once, but the roots in a channel's credentials each time.
  grpc_set_ssl_roots_override_callback([](char** pem) {
    *pem = gpr_strdup(DefaultRootsPem().c_str());
    return GRPC_SSL_ROOTS_OVERRIDE_OK;
  });
}

}  // namespace holdfast
