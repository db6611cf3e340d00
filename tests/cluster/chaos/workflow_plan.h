// Random workflows. A job's body decides all its steps, so a tree can be evaluated without a
// server.
//
// Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_PLAN_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::testing {

// One job of a tree.
struct FlowTask {
  uint64_t seed = 0;
  uint32_t depth = 0;
  // The root will be cancelled. Nobody answers this tree's approvals, so a missed cancel shows.
  bool is_doomed = false;
  bool has_waits = false;  // the tree has timers, messages, restarts or cleanups

  std::string Body() const;
  // nullopt: the body is malformed.
  static std::optional<FlowTask> Parse(const std::string& body);
};

struct FlowStep {
  enum class Kind : uint8_t {
    kValue,
    kSleep,
    kCall,
    kMap,
    kApproval,
    kTimeout,   // an approval that expires
    kWindow,    // a map with at most two children open
    kDeadline,  // an approval that a timer cancels
    kMail,      // an approval that is cancelled once its approver has sent kFlowMails messages
  };
  struct Child {
    std::string name;
    FlowTask task;
  };

  Kind kind = Kind::kValue;
  std::string name = {};
  std::vector<Child> children = {};
  bool catches = false;  // the job continues if a child fails
};

// The names of the last three kinds begin with these. Their job may run while children are open.
inline constexpr char kFlowWaitPrefix[] = "wait-";
inline constexpr char kFlowMailPrefix[] = "wait-mail-";
inline constexpr size_t kFlowMails = 3;  // the data of each is its index

struct FlowPlan {
  std::vector<FlowStep> steps;
  bool fails = false;        // after the last step
  bool restarts = false;     // once, before the first step
  bool has_cleanup = false;  // only a root
};

FlowPlan PlanOfFlow(const FlowTask& task);

// A job's result is the digest of a transcript, which has these values in the order of its steps.
inline constexpr char kFlowChildFailed[] = "JOB_OUTCOME_FAILED";
inline constexpr char kFlowChildExpired[] = "JOB_OUTCOME_EXPIRED";
inline constexpr char kFlowChildCancelled[] = "JOB_OUTCOME_CANCELLED";
std::string FlowStepValue(const FlowTask& task, const std::string& step);
std::string FlowApproval(const FlowTask& approval);
std::string FlowDigest(const std::vector<std::string>& transcript);

// Runs the tree sequentially. nullopt: the job fails.
std::optional<std::string> EvaluateFlow(const FlowTask& task);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_PLAN_H_
