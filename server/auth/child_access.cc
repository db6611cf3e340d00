#include "server/auth/child_access.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "queue/model/workflow.h"

namespace holdfast::auth {
namespace {

struct AncestorSearch {
  Engine* engine;
  std::shared_ptr<const Caller> caller;
  QueryResult found;
  QueryDone done;
};

bool OwnsWorkflowOf(const Caller& caller, const JobView& ancestor) {
  return caller.May(Permission::kWork, ancestor.queue) ||
         caller.May(Permission::kManage, ancestor.queue) ||
         (!IsChild(ancestor.job) && caller.May(Permission::kEnqueue, ancestor.queue));
}

void SearchAbove(const Job& job, const std::shared_ptr<AncestorSearch>& search) {
  const auto judge = [search, depth = job.kin.depth](const JobResult& read) {
    QueryResult& found = search->found;
    if (!read.status.ok()) {
      found = FailedQuery(read.status);
    } else if (read.jobs.empty() || read.jobs.front().job.kin.depth >= depth) {
      // The depth reveals an unrelated job, after a forced recovery that has reused ids.
      found.jobs.clear();
      found.code = OutcomeCode::kJobNotFound;
    } else if (const JobView& above = read.jobs.front(); !OwnsWorkflowOf(*search->caller, above)) {
      if (IsChild(above.job)) return SearchAbove(above.job, search);
      found = FailedQuery(absl::PermissionDeniedError(absl::StrCat(
          "'", search->caller->name(), "' lacks the permission manage:", found.jobs.front().queue,
          ", which it needs to cancel a child of a workflow that it may neither start nor run.")));
    }
    std::move(search->done)(std::move(found));
  };
  search->engine->Ask(JobQuery{.job = ParentOf(job), .with_payload = false}, judge);
}

}  // namespace

void RejectForeignChild(Engine* engine, std::shared_ptr<const Caller> caller, QueryResult found,
                        QueryDone done) {
  if (found.jobs.empty() || !IsChild(found.jobs.front().job)) {
    return std::move(done)(std::move(found));
  }
  const Job child = found.jobs.front().job;
  SearchAbove(child, std::make_shared<AncestorSearch>(AncestorSearch{
                         engine, std::move(caller), std::move(found), std::move(done)}));
}

}  // namespace holdfast::auth
