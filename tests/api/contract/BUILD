load("//tools/build:python.bzl", "holdfast_python_test")

_SOURCES = glob(
    ["*.py"],
    exclude = [
        "child_faults_test.py",
        "edit_faults_test.py",
        "key_faults_test.py",
        "run.py",
        "step_faults_test.py",
    ],
) + [
    "//proto/google/rpc:sources",
    "//proto/holdfast/v1:sources",
    "//tests/harness:python",
]

# Nodes, the client made of proto/ and calls that retry, for other tests.
filegroup(
    name = "helpers",
    srcs = [
        "calls.py",
        "nodes.py",
        "stubs.py",
        "//proto/google/rpc:sources",
        "//proto/holdfast/v1:sources",
        "//tests/harness:python",
    ],
    visibility = ["//tests:__subpackages__"],
)

filegroup(
    name = "streams",
    srcs = [
        "contract.py",
        "streams.py",
    ],
    visibility = ["//tests:__subpackages__"],
)

# Only that the .proto files still say what the tests quote: run it after every change of a text.
holdfast_python_test(
    name = "texts_test",
    size = "small",
    srcs = _SOURCES,
    args = ["texts"],
    main = "run.py",
)

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [":helpers"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
) for name in [
    "child_faults_test",
    "key_faults_test",
]]

holdfast_python_test(
    name = "step_faults_test",
    size = "medium",
    srcs = [
        ":helpers",
        ":streams",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "step_faults_test.py",
)

holdfast_python_test(
    name = "edit_faults_test",
    size = "medium",
    srcs = [":helpers"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "edit_faults_test.py",
)

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = _SOURCES,
    args = [
        "$(rootpath //server:holdfast)",
        nodes,
    ],
    data = ["//server:holdfast"],
    main = "run.py",
) for name, nodes in [
    ("one_node_test", "1"),
    ("three_nodes_test", "3"),
    ("placed_test", "placed"),
]]
