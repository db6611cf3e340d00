// The settings of `holdfast serve`, each once: its name, and how it is read and written.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_SERVE_SETTINGS_H_
#define HOLDFAST_SERVER_CONFIG_SERVE_SETTINGS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/config/serve_config.h"

namespace holdfast {

struct ServeSetting {
  std::string name;  // of the flag without its dashes, and of the key in a file
  std::string form;  // of the values, for the help
  std::string help;  // empty: the help and the manual leave the setting out
  // Takes the value over. INVALID_ARGUMENT, with the value and the reason, if it is none.
  std::function<absl::Status(const std::string& text, ServeConfig* config)> read;
  // The value as `read` takes it; "": there is none.
  std::function<std::string(const ServeConfig& config)> write;
  // Values are paths, which may contain any character.
  bool holds_text = false;
  // The flag may stand without a value, which means yes.
  bool is_switch = false;
  // The flag may be repeated, and `read` gets one value on each line.
  bool is_list = false;
};

// In the order of the help.
const std::vector<ServeSetting>& ServeSettings();
// nullptr: there is none of this name.
const ServeSetting* FindServeSetting(const std::string& name);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_SERVE_SETTINGS_H_
