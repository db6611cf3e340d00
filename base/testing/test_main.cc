// main() of a package's test binary. With --only_file=PATH, it runs only the tests of that file.
// In a build with mutants, HOLDFAST_MUTANT switches one on.

#include <cstdio>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>

#include "base/testing/choose_mutant.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace {

// Excludes the tests of other files from the filter. Returns false if that could hide a test: the
// file has none, or a test is defined outside of the files that have a target.
bool KeepOnly(std::string_view file) {
  std::set<std::string> kept;
  std::set<std::string> others;
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      const std::string_view home = test.file();
      if (!home.ends_with("_test.cc")) {
        std::fprintf(stderr, "%s is in %s, so no target runs it\n", test.name(), test.file());
        return false;
      }
      (home == file ? kept : others).insert(std::string(suite.name()) + "." + test.name());
    }
  }
  if (kept.empty()) {
    std::fprintf(stderr, "%s has no tests\n", std::string(file).c_str());
    return false;
  }
  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  for (const std::string& name : others) {
    if (!kept.contains(name)) filter += ":" + name;
  }
  GTEST_FLAG_SET(filter, filter);
  return true;
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  constexpr std::string_view kFlag = "--only_file=";
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (argument.starts_with(kFlag) && !KeepOnly(argument.substr(kFlag.size()))) return 1;
  }
  const char* const mutant = std::getenv("HOLDFAST_MUTANT");
  if (mutant != nullptr && !holdfast::ChooseMutant(mutant)) return 1;
  return RUN_ALL_TESTS();
}
