load("//tools/build:python.bzl", "holdfast_python_test")

# versions_test.py and stored_work.py need a released binary, so tools/upgrade-test runs them.

exports_files(["terminal.py"])

# The mistakes of docs/destructive-commands.md that no other test makes.
[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "terminal.py",
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "commands_test",
    "members_test",
]]
