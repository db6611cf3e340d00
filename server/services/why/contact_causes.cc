#include "server/services/why/contact_causes.h"

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"

namespace holdfast {
namespace {

constexpr size_t kLeasesInReleaseMax = 100;

// `jobs` names what the worker holds.
std::string MessageOfLostContact(const LostContact& contact, const std::string& jobs) {
  const bool is_known = !contact.worker.empty();
  if (contact.why == LostContact::Why::kLeft) {
    return absl::StrCat(is_known ? contact.worker : "a worker", " has left without settling ", jobs,
                        ". Unless it comes back, each job returns when its lease ends");
  }
  const std::string worker =
      is_known ? absl::StrCat(contact.worker, ", which has ", jobs) : "the worker of " + jobs;
  if (contact.why == LostContact::Why::kSilent) {
    return absl::StrCat(worker, ", has not responded to a ping for ",
                        contact.silent_for.micros() / 1'000'000,
                        " s. It is frozen, or a handler blocks it");
  }
  return absl::StrCat("nobody watches ", worker, ", because node ", contact.job.holder.node.value(),
                      contact.why == LostContact::Why::kNodeDown
                          ? " does not respond"
                          : " no longer has its call, as after a restart",
                      ". If the worker has died, each job waits until its lease ends");
}

}  // namespace

std::vector<WaitCause> CausesOfLostContacts(std::span<const LostContact> contacts) {
  std::map<Holder, std::vector<const LostContact*>> by_holder;
  for (const LostContact& contact : contacts) by_holder[contact.job.holder].push_back(&contact);
  std::vector<WaitCause> causes;
  for (const auto& [holder, held] : by_holder) {
    const LostContact& first = *held.front();
    std::string jobs = absl::StrCat("job ", first.job.id.value());
    if (held.size() > 1) absl::StrAppend(&jobs, " and ", held.size() - 1, " more");
    std::string command = "holdfast release";
    for (size_t i = 0; i < held.size() && i < kLeasesInReleaseMax; ++i) {
      absl::StrAppend(&command, " ", held[i]->job.id.value(), ":", held[i]->job.token.value());
    }
    causes.push_back(
        {.kind = WaitKind::kNoContact,
         .message = MessageOfLostContact(first, jobs),
         .remedy = {command, "If the worker is still alive, each job runs a second time."},
         // A silent worker's node may still extend the lease.
         .until = first.why == LostContact::Why::kSilent ? LogTime::Never() : first.job.due,
         .is_late = first.why != LostContact::Why::kLeft,
         .job = first.job.id});
  }
  return causes;
}

}  // namespace holdfast
