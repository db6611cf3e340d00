#include "base/log_format.h"

#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <sstream>
#include <utility>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(LogFormat, AMessageIsOneLineWhateverUsersPutIntoIt) {
  std::ostringstream out;
  spdlog::logger logger("test", std::make_shared<spdlog::sinks::ostream_sink_mt>(out));
  logger.set_formatter(LogFormat("%l %v"));
  logger.info("no tube '{}'", "a\n2026-01-01 critical forged\x1b[2J");
  EXPECT_EQ(out.str(), "info no tube 'a\\n2026-01-01 critical forged\\x1b[2J'\n");
}

}  // namespace
}  // namespace holdfast
