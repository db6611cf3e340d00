// Collects the shards that the pages of a partial list leave out. When it goes out of scope, it
// names them on stderr and sets the exit code, so that no script takes the list for complete.

#ifndef HOLDFAST_CLI_OUTPUT_MISSING_SHARDS_H_
#define HOLDFAST_CLI_OUTPUT_MISSING_SHARDS_H_

#include <cstdint>
#include <cstdio>
#include <set>

#include "absl/strings/str_join.h"
#include "cli/flags/context.h"

namespace holdfast {

class MissingShards {
 public:
  explicit MissingShards(CliContext* context) : context_(context) {}
  MissingShards(const MissingShards&) = delete;
  MissingShards& operator=(const MissingShards&) = delete;
  ~MissingShards() {
    if (shards_.empty()) return;
    const bool is_one = shards_.size() == 1;
    std::fflush(stdout);
    std::fprintf(stderr,
                 "holdfast: the list is incomplete, because %s %s %s unavailable. See holdfast "
                 "cluster status\n",
                 is_one ? "shard" : "shards", absl::StrJoin(shards_, ", ").c_str(),
                 is_one ? "is" : "are");
    context_->SetExit(kExitUnreachable);
  }

  template <class Page>
  void AddFrom(const Page& page) {
    shards_.insert(page.missing_shards().begin(), page.missing_shards().end());
  }

 private:
  CliContext* const context_;
  std::set<uint32_t> shards_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_OUTPUT_MISSING_SHARDS_H_
