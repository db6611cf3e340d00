load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "node_error.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "groups_test",
    "habits_test",
    "keys_test",
    "old_server_test",
    "repairs_test",
    "service_stop_test",
    "status_test",
    "workflows_test",
]]

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "apply_case.py",
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
        "//tests/api/push:receiver.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//docs:apply.md",
        "//docs:reference/apply.md",
        "//server:holdfast",
    ],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "apply_file_test",
    "apply_guards_test",
    "apply_push_test",
    "apply_test",
    "export_test",
    "labels_test",
    "overrides_test",
    "push_options_test",
    "shards_test",
    "topics_test",
    "warnings_test",
]]

holdfast_python_test(
    name = "bench_test",
    size = "medium",
    srcs = [
        "//tests/api/http:node",
        "//tests/api/proxy:cutting_proxy.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "bench_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "children_test",
    size = "medium",
    srcs = [
        "//tests/api/guards:terminal.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "children_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "defaults_test",
    size = "medium",
    srcs = [
        "//tests/api/guards:terminal.py",
        "//tests/api/http:node",
        "//tests/api/manage:managed_node.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "defaults_test.py",
    tags = ["no-tsan"],
)

cc_binary(
    name = "cpp_history",
    testonly = True,
    srcs = ["cpp_history_test.cc"],
    deps = [
        "//client",
        "@absl",
        "@gtest//:gtest_main",
    ],
)

holdfast_python_test(
    name = "history_test",
    size = "medium",
    srcs = ["//tests/api/http:node"],
    args = [
        "$(rootpath //server:holdfast)",
        "$(rootpath :cpp_history)",
    ],
    data = [
        ":cpp_history",
        "//server:holdfast",
    ],
    main = "history_test.py",
    tags = ["no-tsan"],
)

holdfast_python_test(
    name = "help_test",
    size = "medium",
    srcs = [
        "//tests/harness:python",
        "//tools/packaging:files",
        "//tools/reference:files",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "help_test.py",
    tags = ["no-tsan"],
)
