load("//tools/build:package.bzl", "holdfast_package")
load("//tools/build:python.bzl", "holdfast_python_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

holdfast_package(
    exclude = ["reference_server.cc"],
    spare_units = 1,
    test_deps = [
        "//base:monotonic_time",
        "@nlohmann_json//:json",
    ],
    test_options = {
        "*": {
            "size": "large",
            "data": ["//server:holdfast"],
            "tags": ["no-tsan"],
        },
        "bitflip_test": {"tags": [
            "large",
            "slow",
        ]},
        "cli_test": {
            "data": [
                "//docs:cli.md",
                "//server:holdfast",
            ],
            "tags": [],
        },
        "client_worker_test": {"size": "medium"},
        "cluster_requests_test": {"size": "medium"},
        "cluster_test": {"size": "medium"},
        "crash_loop_defects_test": {
            "data": [
                ":reference_server",
                "//tests/support/powercut:libpowercut.so",
            ],
            "tags": [
                "exclusive",
                "large",
                "slow",
            ],
        },
        "crash_loop_test": {
            "data": [
                "//server:holdfast",
                "//tests/support/powercut:libpowercut.so",
            ],
            "tags": [
                "exclusive",
                "large",
            ],
        },
        "disk_fault_test": {
            "data": [
                "//server:holdfast",
                "//tests/support/powercut:libpowercut.so",
            ],
            "tags": [],
        },
        "health_test": {"tags": []},
        "members_test": {"tags": [
            "no-tsan",
            "preloads",
        ]},
        "text_test": {
            "size": "medium",
            "tags": [],
        },
        "tracked_disk_test": {
            "size": "small",
            "data": [],
            "tags": [],
        },
    },
    deps = [
        "//base",
        "//base:pure",
        "//base/testing",
        "//client",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//tests/harness",
        "//tests/support",
        "//tests/support/powercut:restore",
        "@absl",
        "@grpc//:grpc++",
        "@gtest",
        "@protobuf",
    ],
)

cc_binary(
    name = "crash",
    srcs = ["crash_main.cc"],
    deps = [
        ":cluster",
        "//tests/support",
        "@absl",
        "@cli11",
    ],
)

# What the crash loop is itself tested with.
cc_binary(
    name = "reference_server",
    srcs = ["reference_server.cc"],
    deps = [
        "//base",
        "//base:pure",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "@absl",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

holdfast_python_test(
    name = "disk_copy_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "disk_copy_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "full_disk_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "full_disk_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "client_buffers_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "client_buffers_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "waits_test",
    size = "large",
    srcs = ["//tests/api/contract:helpers"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "waits_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
)

holdfast_python_test(
    name = "many_shards_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "many_shards_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "zero_free_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = [
        "$(rootpath //server:holdfast)",
        "Start",
    ],
    data = ["//server:holdfast"],
    main = "zero_free_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "zero_free_drain_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = [
        "$(rootpath //server:holdfast)",
        "Drain",
        "Members",
    ],
    data = ["//server:holdfast"],
    main = "zero_free_test.py",
    tags = [
        "no-tsan",
        "slow",
    ],
)

holdfast_python_test(
    name = "expected_nodes_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "expected_nodes_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "partial_outage_test",
    size = "medium",
    srcs = [
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "partial_outage_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "standby_metrics_test",
    size = "large",
    srcs = [
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "standby_metrics_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "placed_calls_test",
    size = "medium",
    srcs = [
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
        "//tests/api/push:receiver.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "placed_calls_test.py",
    tags = ["no-tsan"],
)

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "faulty_nodes.py",
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
    ] + (["//tests/api/contract:helpers"] if name == "slots_test" else []),
    args = [
        "$(rootpath //server:holdfast)",
        "$(rootpath //tests/support/powercut:libfaults.so)",
    ],
    data = [
        "//server:holdfast",
        "//tests/support/powercut:libfaults.so",
    ],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "lasting_faults_test",
    "lone_sync_test",
    "rebuild_test",
    "slots_test",
]]

holdfast_python_test(
    name = "placement_commands_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "placement_commands_test.py",
    tags = ["no-tsan"],
)

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "//tests/api/guards:terminal.py",
        "//tests/harness:python",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        case,
    ],
    data = ["//server:holdfast"],
    main = "switchover_test.py",
    tags = ["no-tsan"] + tags,
) for name, case, tags in [
    ("switchover_test", "LoadTest", []),
    ("switchover_commands_test", "CommandsTest", []),
    ("switchover_interruption_test", "InterruptionTest", ["slow"]),
]]

holdfast_python_test(
    name = "same_settings_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "same_settings_test.py",
    tags = [
        "no-tsan",
        "slow",
    ],
)

# What the page shows, as a reader would run it.
holdfast_python_test(
    name = "clients_page_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//base/warnings:table.toml",
        "//docs:clients.md",
        "//proto/google/rpc:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
    ],
    main = "clients_page_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "failure_records_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "failure_records_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "groups_test",
    size = "large",
    srcs = ["//tests/api/contract:helpers"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "groups_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
)

holdfast_python_test(
    name = "outbox_test",
    size = "large",
    srcs = ["//tests/api/contract:helpers"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "outbox_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
)

holdfast_python_test(
    name = "time_of_day_test",
    size = "large",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "time_of_day_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
)

# Takes packages from PyPI.
holdfast_python_test(
    name = "workflow_kills_test",
    size = "large",
    srcs = [
        "workflow_kills_worker.py",
        "//tests/harness:python",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//client/python:sources",
        "//proto/google/rpc:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
    ],
    main = "workflow_kills_test.py",
    tags = [
        "no-asan",
        "no-tsan",
        "requires-network",
        "slow",
    ],
)

# Each runs some classes of a file. Nodes reach other regions through a proxy.
[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "standby_case.py",
        "standby_load.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"] + classes.split(" "),
    data = ["//server:holdfast"],
    main = main,
    tags = [
        "no-asan",
        "no-tsan",
    ] + tags,
) for name, main, classes, tags in [
    ("standby_test", "standby_test.py", "Outage", []),
    ("standby_long_test", "standby_test.py", "Restart WayBack", ["slow"]),
    ("failover_test", "failover_test.py", "Recovery", []),
    ("weak_states_test", "weak_states_test.py", "WeakStatesTest", []),
    ("stalled_log_test", "stalled_log_test.py", "StalledLogTest", []),
    ("scrub_test", "scrub_test.py", "ScrubTest", []),
    ("fence_test", "failover_test.py", "Fence", []),
    ("failover_guard_test", "failover_guard_test.py", "Evidence", []),
    ("recover_commands_test", "failover_guard_test.py", "Commands", []),
    ("failover_long_test", "failover_test.py", "NoFence Variants", ["slow"]),
]]

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "workflow_failover_worker.py",
        "//tests/api/contract:helpers",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        case,
    ],
    data = [
        "//client/python:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//server:holdfast",
    ],
    main = "workflow_failover_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ] + tags,
) for name, case, tags in [
    ("workflow_failover_test", "Protected", ["slow"]),
    ("workflow_stranded_test", "Unprotected", []),
]]

holdfast_python_test(
    name = "failover_crossings_test",
    size = "large",
    srcs = ["//tests/api/contract:helpers"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "failover_crossings_test.py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
)
