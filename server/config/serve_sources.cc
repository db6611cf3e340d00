#include "server/config/serve_sources.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "server/config/push_proxy.h"

namespace holdfast {
namespace {

constexpr char kAbout[] =
    "Runs a node. Each flag can also be set in the configuration file (data-dir = DIR) and in the\n"
    "environment (HOLDFAST_DATA_DIR=DIR). Flags override the environment, and the environment\n"
    "overrides the file. A SIZE is in bytes or has a unit: 64M and 64MiB mean 64 x 1024 x 1024\n"
    "bytes, and 64MB means 64 million bytes.";

bool HoldsNode(const std::string& directory) {
  std::error_code error;
  return std::filesystem::exists(directory + "/identity.json", error);
}

// Version 0.1.0 read only a part of some paths. A node that has its data where that led must not
// begin again on an empty directory.
absl::Status CheckDataDirReadBefore(const ConfigEntry& entry, const std::string& where) {
  const std::string before = ValueAsReadBefore(entry);
  if (before.empty() || HoldsNode(entry.value) || !HoldsNode(before)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(where, ": data-dir is '", Printable(entry.value),
                   "', which has no data of a node, but earlier versions read '", Printable(before),
                   "', which has. To keep using that data, write data-dir = ", Printable(before),
                   ", or move the directory to '", Printable(entry.value), "'"));
}

}  // namespace

std::string EnvironmentName(const std::string& setting) {
  std::string name = "HOLDFAST_" + setting;
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return name;
}

ServeSources::ServeSources() : app_(kAbout, "holdfast serve") {
  const ServeConfig defaults;
  for (const ServeSetting& setting : ServeSettings()) {
    flags_.push_back({.setting = &setting, .value = setting.write(defaults), .option = nullptr});
  }
  for (Flag& flag : flags_) {
    flag.option = Add(flag.setting->name, &flag.value, flag.setting->help);
    flag.option->type_name(flag.setting->form);
    if (flag.setting->help.empty()) flag.option->group("");
    if (flag.setting->is_list) flag.option->multi_option_policy(CLI::MultiOptionPolicy::Join);
    if (flag.setting->is_switch) {
      // CLI11 would take the default for the value of a bare flag.
      flag.value.clear();
      flag.option->expected(0, 1);
    } else {
      flag.option->capture_default_str();
    }
  }
  Add("config", &file_, "Configuration file, with one 'key = value' on each line")
      ->type_name("FILE");
  app_.add_flag("--check", check_, "Check the configuration, and print the equivalent command");
}

// The environment is read here too; CLI11 names it in the help.
CLI::Option* ServeSources::Add(const std::string& name, std::string* value,
                               const std::string& help) {
  return app_.add_option("--" + name, *value, help)
      ->envname(EnvironmentName(name))
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
}

absl::StatusOr<ServeConfig> ServeSources::Read() {
  if (!file_.empty()) RETURN_IF_ERROR(ReadFile());
  for (const Flag& flag : flags_) {
    const std::string name = EnvironmentName(flag.setting->name);
    const char* const value = std::getenv(name.c_str());
    if (value != nullptr && *value != '\0') RETURN_IF_ERROR(Take(*flag.setting, value, name));
  }
  for (const Flag& flag : flags_) {
    if (flag.option->count() == 0) continue;
    const bool is_bare = flag.setting->is_switch && flag.value.empty();
    RETURN_IF_ERROR(Take(*flag.setting, is_bare ? "yes" : flag.value, "--" + flag.setting->name));
  }
  return config_;
}

absl::Status ServeSources::Take(const ServeSetting& setting, const std::string& value,
                                const std::string& source) {
  const absl::Status status = setting.read(value, &config_);
  if (!status.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(source, ": ", status.message()));
  }
  told_.insert(setting.name);
  return absl::OkStatus();
}

absl::Status ServeSources::ReadFile() {
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(file_));
  ASSIGN_OR_RETURN(const std::string content, file.ReadAll(kConfigFileBytesMax));
  const auto entries = ParseConfig(content, [](const std::string& key) {
    const ServeSetting* const setting = FindServeSetting(key);
    return setting != nullptr && setting->holds_text;
  });
  if (!entries.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(file.name(), ", ", entries.status().message()));
  }
  for (const ConfigEntry& entry : *entries) {
    RETURN_IF_ERROR(TakeEntry(entry, absl::StrCat(file.name(), ", line ", entry.line)));
  }
  return absl::OkStatus();
}

absl::Status ServeSources::TakeEntry(const ConfigEntry& entry, const std::string& where) {
  const auto flag = std::find_if(flags_.begin(), flags_.end(), [&entry](const Flag& known) {
    return known.setting->name == entry.key;
  });
  if (flag == flags_.end()) {
    return absl::InvalidArgumentError(absl::StrCat(where, ": there is no setting '", entry.key,
                                                   "'; holdfast serve --help lists them"));
  }
  if (flag->option->count() > 0) return absl::OkStatus();  // by a flag or the environment
  absl::Status status = Take(*flag->setting, entry.value, absl::StrCat(where, ": ", entry.key));
  if (!status.ok() && entry.value.find('#') != std::string::npos) {
    return absl::InvalidArgumentError(
        absl::StrCat(status.message(), "; put the comment on its own line"));
  }
  RETURN_IF_ERROR(status);
  return entry.key == "data-dir" ? CheckDataDirReadBefore(entry, where) : absl::OkStatus();
}

std::string ServeSources::Command() const {
  std::string command = "holdfast serve";
  for (const ServeSetting& setting : ServeSettings()) {
    if (!told_.contains(setting.name) && setting.name != "data-dir") continue;
    const std::string value = setting.name == "push-proxy"
                                  ? ProxyUrlWithoutCredentials(config_.push_proxy)
                                  : setting.write(config_);
    absl::StrAppend(&command, " --", setting.name, " ", ShellWord(value));
  }
  return command;
}

}  // namespace holdfast
