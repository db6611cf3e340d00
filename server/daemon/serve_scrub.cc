#include "server/daemon/serve_scrub.h"

#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "base/printable.h"

namespace holdfast {
namespace {

std::string DamagedFileSentence(const std::string& damage) {
  return absl::StrCat(
      "a stored file is damaged, and the node will stop when it needs that data. "
      "Replace the node, or restore a backup if it has the only copy (",
      Printable(damage), ")");
}

}  // namespace

std::unique_ptr<Scrubber> StartScrubber(const StoredFiles* log, const StoredFiles* state) {
  Scrubber::Options options;
  options.stores = {log, state};
  options.on_damage = [](const std::string& damage) {
    LogEvent(Severity::kError, "file_damaged", DamagedFileSentence(damage));
  };
  return std::make_unique<Scrubber>(options);
}

std::string DamagedFileFinding(const Scrubber& scrubber) {
  const std::string damage = scrubber.damage();
  return damage.empty() ? "" : DamagedFileSentence(damage);
}

}  // namespace holdfast
