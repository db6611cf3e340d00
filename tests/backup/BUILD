load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "flips.py",
        "frames.py",
        "lab.py",
        "twins.py",
        "//tests/api/contract:helpers",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        cases,
    ],
    data = [
        "//server:holdfast",
        "//server/services/backup:testdata/corpus/format1.hfb",
    ],
    main = "backup_test.py",
    tags = ["no-tsan"],
) for name, cases in [
    ("clusters_test", "Clusters"),
    ("files_test", "Files"),
    ("groups_test", "Groups"),
    ("queues_test", "Queues"),
]]

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "flips.py",
        "frames.py",
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"] + cases,
    data = [
        "//server:holdfast",
        "//server/services/backup:testdata/corpus/format1.hfb",
        "//server/services/backup:testdata/corpus/format2.hfb",
        "//server/services/backup:testdata/format2.key",
    ],
    main = main,
    tags = ["no-tsan"],
) for name, main, cases in [
    (
        "encrypted_checks_test",
        "encrypted_checks_test.py",
        [],
    ),
    (
        "encrypted_keys_test",
        "encrypted_test.py",
        ["Keys"],
    ),
    (
        "encrypted_test",
        "encrypted_test.py",
        [
            "OneNode",
            "Cluster",
        ],
    ),
]]

holdfast_python_test(
    name = "history_test",
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "history_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "ties_test",
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "ties_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "keys_test",
    size = "medium",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
        "//server/services/backup:testdata/corpus/format1.hfb",
    ],
    main = "keys_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "workflow_test",
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "workflow_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "options_test",
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
        "//tools/options:table",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "options_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "outbox_test",
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
    ],
    main = "outbox_test.py",
    tags = ["no-tsan"],
)

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        cases,
    ],
    data = ["//server:holdfast"],
    main = "placed_test.py",
    tags = ["no-tsan"],
) for name, cases in [
    ("shares_test", "Shares"),
    ("shard_recovery_test", "Recovery"),
]]

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"] + cases,
    data = ["//server:holdfast"],
    main = main,
    tags = ["no-tsan"] + tags,
) for name, main, cases, tags in [
    (
        "recovery_guard_test",
        "recovery_guard_test.py",
        [
            "Command",
            "Start",
            "Whole",
        ],
        [],
    ),
    (
        "recovery_later_start_test",
        "recovery_guard_test.py",
        ["LaterStart"],
        ["slow"],
    ),
    (
        "unique_test",
        "unique_test.py",
        ["Whole"],
        [],
    ),
    (
        "unique_shards_test",
        "unique_test.py",
        ["Shards"],
        ["slow"],
    ),
]]

holdfast_python_test(
    name = "push_test",
    size = "medium",
    srcs = [
        "//tests/api/features:feature_node.py",
        "//tests/api/features:job_times.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
    ],
    main = "push_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "series_test",
    size = "medium",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
    ],
    main = "series_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "schedule_test",
    size = "medium",
    srcs = [
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
        "//server/services/backup:testdata/corpus/format1.hfb",
    ],
    main = "schedule_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "format2_reader_test",
    size = "medium",
    srcs = [
        "format2_reader.py",
        "lab.py",
        "//tests/api/contract:helpers",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
        "//server/services/backup:FORMAT.md",
        "//server/services/backup:testdata/corpus/format2.hfb",
        "//server/services/backup:testdata/format2.key",
    ],
    main = "format2_reader_test.py",
    tags = ["no-tsan"],
)
