#include "server/engine/shard/payload_reader.h"

#include <cstddef>

namespace holdfast {
namespace {

// Payloads that are read on the loop if they are in memory: some microseconds each.
constexpr size_t kPayloadsOnLoopMax = 32;

}  // namespace

void PayloadReader::Read(WantedPayloads wanted,
                         absl::AnyInvocable<void(const absl::Status&) &&> done) {
  uint64_t bytes = 0;
  for (const PayloadQuery& query : wanted.queries) bytes += query.size_bytes;
  const bool is_large = bytes >= kLargeBytes;
  if (!is_large && wanted.queries.size() <= kPayloadsOnLoopMax) {
    absl::StatusOr<std::vector<PayloadRef>> payloads =
        ReadPayloads(*applier_->snapshot(), shard_, wanted.queries, Reach::kMemory);
    if (!absl::IsAborted(payloads.status())) {
      return std::move(done)(Fill(std::move(payloads), wanted));
    }
  }
  Executor* const reader = is_large ? readers_.large : readers_.small;
  reader->Post([this, snapshot = applier_->snapshot(), wanted = std::move(wanted),
                done = std::move(done)]() mutable {
    std::move(done)(Fill(ReadPayloads(*snapshot, shard_, wanted.queries, Reach::kDevice), wanted));
  });
}

absl::Status PayloadReader::Fill(absl::StatusOr<std::vector<PayloadRef>> payloads,
                                 const WantedPayloads& wanted) const {
  if (!payloads.ok()) {
    on_fatal_(payloads.status());
    return payloads.status();
  }
  for (size_t i = 0; i < wanted.places.size(); ++i) {
    *wanted.places[i] = std::move((*payloads)[i]);
  }
  return absl::OkStatus();
}

}  // namespace holdfast
