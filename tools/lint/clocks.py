"""Durations, timeouts and deadlines follow the monotonic clock (base/monotonic_time.h).

The wall clock can be set back during any wait. Only the files below may read it, each for a time
that people read or that outlives the process. Tests and benchmarks may do as they like.
"""

import re

from tools.lint import cpp
from tools.lint import tree as trees

# File -> what it needs the time of day for.
_WALL_CLOCK = {
    "base/logging.h": "a line of the log has a time of day",
    "base/monotonic_waits.cc": "turns Abseil's timeouts into monotonic ones",
    "cli/jobs/binlog_source.cc": "beanstalkd's binlog stores times of day",
    "cli/queues/group_command.cc": "the age of a job is the time since a time of day",
    "cli/jobs/import_command.cc": "beanstalkd's binlog stores times of day",
    "cli/schedule/schedule_output.cc": "a tick is due at a time of day",
    "cli/support/bundle_command.cc": "a bundle says when it was collected",
    "cli/jobs/tree_command.cc": "an open step has run since a time of day",
    "cli/flags/typed_time.cc": "people type times of day",
    "client/client_jobs.cc": "run_at is a time of day, and older servers need it as a delay",
    "client/id_slot.cc": "the monotonic clock stands still while a snapshot is stored",
    "server/auth/calendar.h": "tokens expire at a time of day, and the audit log has one",
    "cli/backup/push_restorer.cc": "old push secrets end at a time of day",
    "cli/backup/queue_restorer.cc": "a backup stores times of day",
    "server/daemon/binlog_takeover.cc": "beanstalkd's binlog stores times of day",
    "server/daemon/exhaustion.cc": "a line of the log has a time of day",
    "server/services/backup/backup_folder.cc": "a backup's name is a time of day",
    "server/cluster/data_dir/data_dir.cc": "the directory's identity says when it was made",
    "server/api/message_job.cc": "people read times of day",
    "server/frontend/grpc/grpc_server.h": "a node tells when it started",
    "server/frontend/sqs/actions.cc": "the cluster's time is known as an offset from it",
    "server/services/manage/inspection/wall_time.h": "people read times of day",
    "server/net/event_loop.cc": "a node tells since when something is so",
    "server/engine/node/system_clocks.cc": "the cluster's clock begins with the time of day",
    "server/net/http/http_message.cc": "a response has the header Date",
    "server/net/tls/node_tls.cc": "certificates expire at a time of day",
    "server/cluster/peers/bootstrap.cc": "restored founders agree on a time for id_clock.h",
    "server/daemon/cluster_entry.cc": "restored founders check the time for id_clock.h",
    "server/daemon/recover.cc": "a recovery checks the time for id_clock.h",
    "server/daemon/recover_whole.cc": "the time of day chooses the ids after a recovery",
    "server/services/backup/restore_node.cc": "the time of day chooses the ids after a restore",
}

_PRODUCT = ("base/", "cli/", "client/", "queue/", "replication/", "rpc/", "server/", "storage/")
_WALL = re.compile(r"\babsl::Now\b|\bGetCurrentTimeNanos\b|\bsystem_clock\b|\bgettimeofday\b"
                   r"|\bCLOCK_REALTIME\b|\bstd::time\(")
# Abseil's waits until a time of day.
_UNTIL = re.compile(r"\b\w*(?:Wait|When|Await|Notification)WithDeadline\b")


def check(tree):
    """Returns the violations, one line each."""
    problems = []
    for path in tree.cpp():
        if not path.startswith(_PRODUCT) or trees.is_test_code(path):
            continue
        for number, line in enumerate(cpp.code_only(tree.text(path)).splitlines(), 1):
            wall = _WALL.search(line)
            if wall and path not in _WALL_CLOCK:
                problems.append(f"{path}:{number}: {wall.group()} follows the wall clock; "
                                "use MonotonicTime::Now() (base/monotonic_time.h)")
            until = _UNTIL.search(line)
            if until:
                problems.append(f"{path}:{number}: {until.group()} waits for a time of day; "
                                "use its WithTimeout form")
    return problems
