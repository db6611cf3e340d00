#include "cli/cluster/node_argument.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "base/printable.h"

namespace holdfast {

void AddNodeArgument(CLI::App* command, uint64_t* node) {
  command->add_option("NODE", *node, "The node's id")
      ->required()
      ->check([](const std::string& text) {
        if (CLI::Range(uint64_t{1}, uint64_t{INT64_MAX})(text).empty()) return std::string();
        return absl::StrCat("'", Printable(text), "' is not a node's id. Give one number from ",
                            "the column NODE of holdfast cluster status");
      });
}

}  // namespace holdfast
