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
    "tasks_test",
]]
