#include "server/engine/codec/push_receipts.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/coding.h"
#include "base/mutant.h"

namespace holdfast {
namespace {

static_assert(kRecipientsMax >= kSubscribersMax);

std::string RecipientHash(std::string_view subscriber) {
  std::string hash;
  PutFixed64(&hash, PayloadDigest(subscriber));
  return hash;
}

bool ListsRecipient(const PushReceipt& receipt, std::string_view hash) {
  for (size_t at = 0; at < receipt.recipients.size(); at += kRecipientBytes) {
    if (receipt.recipients.compare(at, kRecipientBytes, hash) == 0) return true;
  }
  return false;
}

void AppendRecipient(std::string_view hash, PushReceipt* receipt) {
  const bool has_room = receipt->recipients.size() < kRecipientsMax * kRecipientBytes;
  if (has_room && !ListsRecipient(*receipt, hash)) receipt->recipients.append(hash);
}

std::vector<PushReceipt> PushReceiptsIn(const PayloadView& payload) {
  if (payload.provenance.empty()) return {};
  return DecodeProvenance(payload.provenance).value_or(Provenance()).receipts;
}

}  // namespace

void AddPushReceipt(std::string_view queue, const PushIdentity& identity,
                    const PushStatuses& statuses, Provenance* provenance) {
  std::vector<PushReceipt>& receipts = provenance->receipts;
  auto receipt = std::ranges::find(receipts, queue, &PushReceipt::queue);
  if (receipt == receipts.end()) {
    if (receipts.size() == kPushReceiptsMax) receipts.erase(receipts.begin() + 1);
    receipt = receipts.insert(receipts.end(), PushReceipt{.queue = queue, .identity = identity});
  }
  const std::string earlier = std::exchange(receipt->recipients, {});
  for (const SubscriberStatus& status : statuses.subscribers) {
    if (status.state != SubscriberState::kDone) continue;
    AppendRecipient(RecipientHash(status.name), &*receipt);
  }
  for (size_t at = 0; at < earlier.size(); at += kRecipientBytes) {
    AppendRecipient(std::string_view(earlier).substr(at, kRecipientBytes), &*receipt);
  }
}

bool HasPushReceipts(std::string_view payload) {
  if (!payload.starts_with(static_cast<char>(kPayloadVersion2))) return false;
  const absl::StatusOr<PayloadView> view = DecodePayload(payload);
  return view.ok() && !PushReceiptsIn(*view).empty();
}

std::optional<PushReceipt> FindPushReceipt(const PayloadView& payload, std::string_view queue) {
  for (PushReceipt& receipt : PushReceiptsIn(payload)) {
    if (receipt.queue == queue) return std::move(receipt);
  }
  return std::nullopt;
}

bool IsRecipient(const PushReceipt& receipt, std::string_view subscriber) {
  return ListsRecipient(receipt, RecipientHash(subscriber));
}

PushIdentity PushIdentityOf(const PayloadView& payload, std::string_view queue,
                            const PushIdentity& own) {
  if (MutantIs(Mutant::kReturnedLetterGetsNewId)) return own;
  const std::optional<PushReceipt> receipt = FindPushReceipt(payload, queue);
  return receipt.has_value() ? receipt->identity : own;
}

}  // namespace holdfast
