load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "push_case.py",
        "warning_case.py",
        "//tests/api/features:feature_node.py",
        "//tests/api/features:job_times.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "catch_up_test",
    "jobs_test",
    "kicks_test",
    "protocols_test",
    "queues_test",
    "removals_test",
    "schedules_test",
    "subscribers_test",
    "topics_test",
]]

[holdfast_python_test(
    name = name,
    size = "large",
    srcs = [
        "warning_case.py",
        "//tests/api/contract:helpers",
        "//tests/api/contract:streams",
        "//tests/api/features:feature_node.py",
        "//tests/api/features:job_times.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "callers_test",
    "crossings_test",
]]

holdfast_python_test(
    name = "old_levels_test",
    size = "medium",
    srcs = [
        "warning_case.py",
        "//tests/api/features:feature_node.py",
        "//tests/api/features:job_times.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//server:holdfast",
        "//tests/data:level9/killed.tar.xz",
    ],
    main = "old_levels_test.py",
    tags = ["no-tsan"],
)
