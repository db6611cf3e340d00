load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "feature_node.py",
        "job_times.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "failover_test",
    "groups_test",
    "history_test",
    "limits_test",
    "push_settings_test",
    "schedules_test",
]]

exports_files([
    "feature_node.py",
    "job_times.py",
])
