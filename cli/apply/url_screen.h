// Keeps secret URLs out of the output of `holdfast apply`, which often ends up in a build log.
//
// The cluster does not know whether a stored URL came from {env:} or {file:}. So a URL's path is
// shown only if the queue's section spells it out.
//
// Thread-safety: constant.

#ifndef HOLDFAST_CLI_APPLY_URL_SCREEN_H_
#define HOLDFAST_CLI_APPLY_URL_SCREEN_H_

#include <cstddef>
#include <set>
#include <string>

#include "cli/apply/yaml/yaml_node.h"

namespace holdfast {

class UrlScreen {
 public:
  // `declared` is the file's `push` section, or null if it has none.
  explicit UrlScreen(const YamlNode& declared);

  // A subscriber's name, or its label. A default name has the path of its URL.
  std::string Name(const std::string& name) const;
  // Prepares a result of WritePushSection for DiffSections, which still finds every change.
  YamlNode Section(YamlNode written) const;

 private:
  std::set<std::string> spelled_;  // names, and URLs without their credentials and queries
  std::set<size_t> external_;      // the places in the list whose URL is from {env:} or {file:}
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_URL_SCREEN_H_
