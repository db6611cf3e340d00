#include "server/services/jobs/backlog_sums.h"

#include <algorithm>
#include <tuple>

namespace holdfast {
namespace {

constexpr size_t kBacklogGapsMax = 2000;

}  // namespace

BacklogSums::Sum& BacklogSums::Add(const std::string& queue, const JobGroupView& group) {
  const auto [entry, is_new] = sums_.try_emplace(group.name);
  Sum& sum = entry->second;
  if (is_new) {
    sum.group = {queue, group};
    return sum;
  }
  const JobGroupView& known = sum.group.view;
  const JobGroupView& older =
      RankOfGroup(group, GroupOrder::kAge) < RankOfGroup(known, GroupOrder::kAge) ? group : known;
  JobGroupView both = {
      .name = group.name, .next_job = older.next_job, .next_created = older.next_created};
  for (size_t state = 0; state < both.counts.size(); ++state) {
    both.counts[state] = known.counts[state] + group.counts[state];
  }
  sum.group = {"", both};
  return sum;
}

void BacklogSums::AddQueue(const std::string& queue, const std::vector<JobGroupView>& groups,
                           uint64_t unlisted_jobs_max) {
  for (const JobGroupView& group : groups) {
    Sum& sum = Add(queue, group);
    if (unlisted_jobs_max == 0) continue;
    sum.listed_by.push_back(cut_queues_.size());
    sum.ruled_out_jobs += unlisted_jobs_max;
  }
  if (unlisted_jobs_max > 0) cut_queues_.push_back(queue);
  unlisted_jobs_max_ += unlisted_jobs_max;
}

std::vector<BacklogSums::Gap> BacklogSums::KeepLargest(size_t limit) {
  std::vector<const Sum*> order;
  order.reserve(sums_.size());
  for (const auto& [name, sum] : sums_) order.push_back(&sum);
  std::stable_sort(order.begin(), order.end(), [](const Sum* a, const Sum* b) {
    const uint64_t of_a = a->group.view.jobs();
    const uint64_t of_b = b->group.view.jobs();
    return std::tie(of_b, a->group.queue) < std::tie(of_a, b->group.queue);
  });
  dropped_jobs_max_ = unlisted_jobs_max_;
  for (; order.size() > limit; order.pop_back()) {
    const Sum& sum = *order.back();
    const uint64_t jobs_max = sum.group.view.jobs() + unlisted_jobs_max_ - sum.ruled_out_jobs;
    dropped_jobs_max_ = std::max(dropped_jobs_max_, jobs_max);
    sums_.erase(sums_.find(sum.group.view.name));
  }
  std::vector<Gap> gaps;
  for (const Sum* const sum : order) {
    for (size_t i = 0; i < cut_queues_.size(); ++i) {
      if (std::binary_search(sum->listed_by.begin(), sum->listed_by.end(), i)) continue;
      has_open_gaps_ = gaps.size() == kBacklogGapsMax;
      if (has_open_gaps_) return gaps;
      gaps.push_back({cut_queues_[i], sum->group.view.name});
    }
  }
  return gaps;
}

void BacklogSums::FillGap(const std::string& queue, const JobGroupView& group) {
  Add(queue, group);
}

BacklogSums::Ranking BacklogSums::Finish() const {
  Ranking ranking = {.groups = {}, .is_certain = !has_open_gaps_};
  for (const auto& [name, sum] : sums_) {
    ranking.groups.push_back(sum.group);
    if (sum.group.view.jobs() < dropped_jobs_max_) ranking.is_certain = false;
  }
  return ranking;
}

}  // namespace holdfast
