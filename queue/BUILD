load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

# gcc 12 takes a moved absl::InlinedVector for one that was never made.
COPTS = ["-Wno-maybe-uninitialized"]

holdfast_package(
    copts = COPTS,
    end_to_end = [
        ":oracle_test",
        ":script_test",
        "//tests/api/contract:one_node_test",
    ],
    exclude = ["script_test.cc"],
    folders = [
        "commands",
        "model",
        "paging",
        "tables",
    ],
    optimize_tests = True,
    private = [
        "commands/admission.h",
        "commands/children.h",
        "commands/collect.h",
        "commands/commands.h",
        "commands/departures.h",
        "commands/job_groups.h",
        "commands/key_owners.h",
        "commands/lanes.h",
        "commands/letter_order.h",
        "commands/lifecycle.h",
        "commands/needs.h",
        "commands/pending_jobs.h",
        "commands/reserve.h",
        "commands/restored_keys.h",
        "commands/retiming_pass.h",
        "commands/set_aside.h",
        "commands/turn_plan.h",
        "commands/waits.h",
        "commands/warnings.h",
        "group_invariants.h",
        "machine_parts.h",
        "paging/group_windows.h",
        "paging/middle_members.h",
        "paging/stretch.h",
        "paging/windows.h",
        "tables/answered_requests.h",
        "tables/cluster_record.h",
        "tables/dedup_keys.h",
        "tables/globals.h",
        "tables/job_changes.h",
        "tables/notices.h",
        "tables/pending_queues.h",
        "tables/purged_sets.h",
        "tables/queues.h",
        "tables/request_share.h",
        "tables/tables.h",
    ],
    test_deps = ["//queue/testing"],
    test_options = {
        "metamorphic_test": {"size": "medium"},
        "oracle_test": {"size": "medium"},
    },
    unit = "machine",
    deps = [
        "//base:pure",
        "@absl",
        "@xxhash",
    ],
)

cc_test(
    name = "script_test",
    size = "medium",
    srcs = ["script_test.cc"],
    copts = COPTS,
    data = glob(["testdata/*.txt"]),
    deps = [
        "//base:pure",
        "//queue/testing",
        "@gtest",
    ],
)

cc_binary(
    name = "machine_bench",
    testonly = True,
    srcs = ["machine_bench.cc"],
    copts = COPTS,
    tags = ["manual"],
    deps = [
        ":queue",
        "@benchmark",
    ],
)

# What tools/options/table.py reads.
filegroup(
    name = "option_sources",
    srcs = [
        "model/command.h",
        "model/feature_level.h",
        "model/labels.h",
        "model/option_table.h",
        "model/queue_options.h",
    ],
)
