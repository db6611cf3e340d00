#include "cli/help/own_parsers.h"

#include <algorithm>
#include <array>
#include <iostream>
#include <sstream>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "cli/bench/bench_command.h"
#include "cli/flags/context.h"
#include "cli/help/examples.h"
#include "cli/help/suggestions.h"
#include "server/config/recover_config.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

// These parsers expose their flags only in their help, which CLI11 writes to std::cout.
template <class Parser>
std::vector<std::string> FlagsInHelpOf(const Parser& parse) {
  const std::array<const char*, 2> argv = {"holdfast", "--help"};
  std::ostringstream captured;
  std::streambuf* const out = std::cout.rdbuf(captured.rdbuf());
  std::streambuf* const err = std::cerr.rdbuf(captured.rdbuf());
  parse(static_cast<int>(argv.size()), argv.data());
  std::cout.rdbuf(out);
  std::cerr.rdbuf(err);

  const std::string help = captured.str();
  std::vector<std::string> flags;
  for (const absl::string_view line : absl::StrSplit(help, '\n')) {
    if (!absl::StartsWith(line, "  -")) continue;
    const absl::string_view names = line.substr(2, line.find(' ', 2) - 2);
    for (const absl::string_view name : absl::StrSplit(names, absl::ByAnyChar(",{"))) {
      if (absl::StartsWith(name, "--")) flags.emplace_back(name.data(), name.size());
    }
  }
  return flags;
}

}  // namespace

std::optional<std::vector<std::string>> FlagsOfOwnParser(const std::string& path) {
  if (path == "holdfast serve") {
    return FlagsInHelpOf([](int argc, const char* const* argv) { ParseServe(argc, argv); });
  }
  if (path == "holdfast bench") return FlagsInHelpOf(&RunBenchCommand);
  if (path == "holdfast cluster recover") return FlagsInHelpOf(&ParseRecover);
  if (path == "holdfast beanstalkd") return std::vector<std::string>(1, "--help");
  return std::nullopt;
}

int FinishOwnParser(const std::string& path, const std::vector<std::string>& arguments,
                    int exit_code) {
  const auto asks_for_help = [](const std::string& word) {
    return word == "--help" || word == "-h";
  };
  if (exit_code == kExitOk && std::any_of(arguments.begin(), arguments.end(), asks_for_help)) {
    // CLI11 ends its help with an empty line, and beanstalkd does not.
    std::cout << (path == "holdfast beanstalkd" ? "\n" : "") << ExamplesSection(path);
  } else if (exit_code == kExitUsage) {
    std::cerr << SuggestFlag(arguments,
                             FlagsOfOwnParser(path).value_or(std::vector<std::string>()));
  }
  return exit_code;
}

}  // namespace holdfast
