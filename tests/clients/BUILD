load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "suite",
    srcs = [
        "abilities.py",
        "ability_table.py",
        "addresses.py",
        "call_warnings.py",
        "cluster.py",
        "conformance.py",
        "direct.py",
        "endings.py",
        "faulty_proxy.py",
        "features.py",
        "handler_endings.py",
        "handler_endings.txt",
        "hanging_name.py",
        "late_work.py",
        "library.py",
        "outages.py",
        "pages.py",
        "programs.py",
        "request_ids.py",
        "service_stop.py",
        "stage.py",
        "starters.py",
        "values.py",
        "verdicts.py",
        "//docs:reference/libraries.md",
        "//tests/clients/workflows:compare",
        "//tests/harness:python",
    ],
    visibility = ["//tests:__subpackages__"],
)

holdfast_python_test(
    name = "verdicts_test",
    size = "small",
    srcs = ["verdicts.py"],
    main = "verdicts_test.py",
)

# Takes packages from npm.
[holdfast_python_test(
    name = name,
    size = "medium",
    timeout = "long",  # on a busy machine, installing the packages takes minutes
    srcs = [":suite"],
    args = ["$(rootpath //server:holdfast)"] + flags,
    data = [
        "//:package.json",
        "//client/node:sources",
        "//client/rules:cases",
        "//docs:node.md",
        "//proto/google/rpc:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
        "//tests/clients/released:comparison",
    ],
    main = "node_test.py",
    tags = ["requires-network"],
) for name, flags in [
    ("node_test", []),
    ("node_unit_test", ["--unit"]),
]]

# Takes packages from PyPI.
[holdfast_python_test(
    name = name,
    size = "medium",
    timeout = "long",  # on a busy machine, installing the packages takes minutes
    srcs = [":suite"],
    args = ["$(rootpath //server:holdfast)"] + flags,
    data = [
        "//:README.md",
        "//client/python:sources",
        "//client/rules:cases",
        "//docs:clients.md",
        "//docs:python.md",
        "//docs:scaling.md",
        "//proto/google/rpc:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/placement/v1:sources",
        "//proto/holdfast/push/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
        "//server:holdfast",
    ],
    main = "python_test.py",
    tags = ["requires-network"],
) for name, flags in [
    ("python_test", []),
    ("python_unit_test", ["--unit"]),
]]

holdfast_python_test(
    name = "server_packages_test",
    size = "medium",
    srcs = [
        "//tests/harness:python",
        "//tools/packaging:files",
    ],
    main = "server_packages_test.py",
)

holdfast_python_test(
    name = "commands_test",
    size = "medium",
    timeout = "long",
    srcs = [":suite"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "endings_command.sh",
        "outages_command.sh",
        "//server:holdfast",
    ],
    main = "commands_test.py",
)

holdfast_python_test(
    name = "hints_test",
    size = "medium",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "hints_test.py",
)

cc_binary(
    name = "cpp_library",
    testonly = True,
    srcs = ["cpp_library_test.cc"],
    deps = [
        "//client",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/push/v1:push",
        "@absl",
        "@gtest//:gtest_main",
    ],
)

holdfast_python_test(
    name = "cpp_test",
    size = "medium",
    timeout = "long",
    srcs = [":suite"],
    args = [
        "$(rootpath //server:holdfast)",
        "$(rootpath :cpp_library)",
        "$(rootpath //client/examples/cpp:conformance)",
    ],
    data = [
        "cpp_library_test.cc",
        ":cpp_library",
        "//client/examples/cpp:conformance",
        "//client/examples/cpp:conformance.cc",
        "//client/examples/cpp:mail.cc",
        "//docs:cpp.md",
        "//server:holdfast",
    ],
    main = "cpp_test.py",
)
