load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["managed_node.py"])

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "managed_node.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "command_test",
    "inspect_test",
    "moves_test",
    "strict_moves_test",
    "tasks_test",
    "workflow_list_test",
]]

holdfast_python_test(
    name = "demand_test",
    size = "medium",
    srcs = ["//tests/api/http:node"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//docs:autoscaling.md",
        "//server:holdfast",
    ],
    main = "demand_test.py",
    tags = ["no-tsan"],
)

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "managed_node.py",
        "why_case.py",
        "//tests/api/http:node",
        "//tests/api/push:receiver.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "pending_test",
    "task_warnings_test",
    "transit_test",
    "why_test",
    "workflow_events_test",
    "workflow_waits_test",
]]
