#include "cli/flags/label_flags.h"

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "cli/flags/values.h"
#include "queue/model/labels.h"

namespace holdfast {

void AddExpectedRevision(CLI::App* command, uint64_t* revision) {
  command
      ->add_option("--expected-revision", *revision,
                   "Fail unless the queue has this revision; see queue get --format json")
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}));
}

void LabelFlags::AddTo(CLI::App* command) {
  command->add_option("--label", added_, "Add or change a label, as KEY=VALUE; may be repeated")
      ->allow_extra_args(false)
      ->check([](const std::string& text) -> std::string {
        return IsUtf8(text) && ParseAttribute(text).ok() ? "" : "write KEY=VALUE, in UTF-8";
      });
  command->add_option("--remove-label", removed_, "Remove the label with this key; may be repeated")
      ->allow_extra_args(false)
      ->check([](const std::string& key) -> std::string {
        return key.starts_with(kReservedLabelPrefix)
                   ? "this label holds a protocol's setting; change it through that protocol"
                   : "";
      });
}

std::optional<v1::Queue> LabelFlags::Update(CliContext* context,
                                            v1::UpdateQueueRequest request) const {
  constexpr int kTries = 50;
  if (!any()) return context->Call(&v1::Holdfast::Stub::UpdateQueue, request);
  request.mutable_update_mask()->add_paths("labels");
  const bool has_revision = request.expected_revision() != 0;
  absl::StatusOr<v1::Queue> queue;
  for (int i = 0; i < kTries; ++i) {
    queue = context->client().GetQueue(request.queue().name());
    if (absl::IsNotFound(queue.status()) && !added_.empty() && !has_revision) {
      // A missing queue matches no revision, so the first try only has the request checked. The
      // next creates the queue without labels, which cannot overwrite anyone else's.
      v1::UpdateQueueRequest creation;
      creation.mutable_queue()->set_name(request.queue().name());
      if (i == 0) {
        queue.emplace().set_revision(1);
      } else {
        queue = context->client().Call(&v1::Holdfast::Stub::UpdateQueue, creation);
      }
    }
    if (!queue.ok()) break;
    auto& labels = *request.mutable_queue()->mutable_labels();
    labels = queue->labels();
    for (const std::string& key : removed_) {
      if (labels.erase(key) > 0 || i > 0) continue;
      std::fprintf(stderr, "holdfast: the queue has no label '%s'\n", Printable(key).c_str());
    }
    for (const std::string& text : added_) {
      const size_t equals = text.find('=');
      labels[text.substr(0, equals)] = text.substr(equals + 1);
    }
    if (!has_revision) request.set_expected_revision(queue->revision());
    queue = context->client().Call(&v1::Holdfast::Stub::UpdateQueue, request);
    if (queue.ok()) return *queue;
    if (has_revision || !absl::IsAborted(queue.status())) break;
  }
  context->Fail(queue.status());
  return std::nullopt;
}

}  // namespace holdfast
