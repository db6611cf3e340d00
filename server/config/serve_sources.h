// Where the settings of `holdfast serve` come from: flags, environment variables and a
// configuration file, in that order of precedence.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CONFIG_SERVE_SOURCES_H_
#define HOLDFAST_SERVER_CONFIG_SERVE_SOURCES_H_

#include <CLI/CLI.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/config_file.h"
#include "server/config/serve_config.h"
#include "server/config/serve_settings.h"

namespace holdfast {

// "data-dir" -> "HOLDFAST_DATA_DIR".
std::string EnvironmentName(const std::string& setting);

class ServeSources {
 public:
  ServeSources();

  // The arguments after `holdfast`. Throws CLI::ParseError, for help, too.
  void ParseFlags(int argc, const char* const* argv) { app_.parse(argc, argv); }
  // Prints the help or the error, and says with which code to exit.
  int Exit(const CLI::ParseError& error) const { return app_.exit(error) == 0 ? 0 : 2; }
  // Whether the configuration is only to be checked.
  bool is_check() const { return check_; }

  // The configuration file. Empty: there is none.
  const std::string& file() const { return file_; }

  // What all sources make together. INVALID_ARGUMENT and those of base/input_file.h: where which
  // value is wrong, and why. A value in the file that a flag or the environment replaces is not
  // looked at.
  absl::StatusOr<ServeConfig> Read();

  // After Read: the command that means the same without environment and file.
  std::string Command() const;

 private:
  struct Flag {
    const ServeSetting* setting;
    std::string value;
    CLI::Option* option;
  };

  CLI::Option* Add(const std::string& name, std::string* value, const std::string& help);
  absl::Status Take(const ServeSetting& setting, const std::string& value,
                    const std::string& source);
  absl::Status ReadFile();
  absl::Status TakeEntry(const ConfigEntry& entry, const std::string& where);

  CLI::App app_;
  std::vector<Flag> flags_;
  std::string file_;
  bool check_ = false;
  ServeConfig config_;
  std::set<std::string> told_;  // names of settings
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_SERVE_SOURCES_H_
