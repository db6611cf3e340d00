// Rows that the machine asks for because they are not in memory, and the answers.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_PAGING_COLD_ROWS_H_
#define HOLDFAST_QUEUE_PAGING_COLD_ROWS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"

namespace holdfast {

// Cold rows that a command wants. Finding a row absent is an answer too: Load() it as such.
struct Needs {
  struct Scan {
    SetRef set;
    SetKey from;                            // inclusive
    size_t limit = 0;                       // members wanted
    SetOrder order = SetOrder::kAscending;  // kDescending only for lists, never for Load()
  };
  struct Dedup {
    QueueId queue;
    std::string key;
  };
  struct GroupName {
    QueueId queue;
    std::string name;

    auto operator<=>(const GroupName&) const = default;
  };
  std::vector<JobId> jobs;
  std::vector<Dedup> dedups;
  std::vector<Scan> scans;
  std::vector<GroupName> groups = {};

  bool empty() const { return jobs.empty() && dedups.empty() && scans.empty() && groups.empty(); }
};

// What was fetched. The shell leaves out every row whose job, group or dedup entry has a change
// that is not flushed: the machine has that one in memory, or has deleted it.
struct Loaded {
  struct Scan {
    SetRef set;
    SetKey from;
    std::vector<Job> jobs;            // of a set of jobs; in set order
    std::vector<DedupRecord> dedups;  // kDedup; in set order
    bool exhausted = false;           // the set has no durable member beyond those
    SetKey last;  // the last durable member visited, left out or not; if !exhausted
  };
  struct Dedup {
    QueueId queue;
    std::string key;
    bool found = false;
    DedupRecord record;
  };
  std::vector<Job> jobs;
  std::vector<JobId> absent_jobs;
  std::vector<Dedup> dedups;
  std::vector<Scan> scans;
  // The unique keys of all jobs above that hold one. A job is never in memory without its key.
  std::vector<DedupRecord> job_keys = {};
  // The groups of all jobs above, the members that scans of groups visited, and those named below.
  std::vector<GroupRecord> groups = {};
  struct GroupName {
    QueueId queue;
    std::string name;
    GroupId group;  // 0: no group has the name
  };
  std::vector<GroupName> group_names = {};
};

// A large flush is reported in parts, with commands in between.
enum class FlushedPart : uint8_t { kMoreFollow, kLast };

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_PAGING_COLD_ROWS_H_
