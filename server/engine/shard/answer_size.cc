#include "server/engine/shard/answer_size.h"

#include <cstddef>
#include <vector>

#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"

namespace holdfast {

std::vector<Grant> TakeSurplusGrants(ExecuteResult* result) {
  std::vector<Grant>& grants = result->outcome.grants;
  ReserveBudget budget;
  size_t fit = 0;
  while (fit < grants.size() && budget.Take(grants[fit].job.payload_size_bytes)) ++fit;
  std::vector<Grant> surplus(grants.begin() + static_cast<std::ptrdiff_t>(fit), grants.end());
  grants.resize(fit);
  result->payloads.resize(fit);
  return surplus;
}

}  // namespace holdfast
