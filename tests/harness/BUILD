load("//tools/build:python.bzl", "holdfast_python_test")

package(default_visibility = ["//visibility:public"])

filegroup(
    name = "python",
    srcs = glob(
        ["*.py"],
        exclude = ["*_test.py"],
    ),
)

holdfast_python_test(
    name = "python_test",
    size = "medium",
    srcs = [":python"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "harness_test.py",
    tags = ["no-tsan"],
)

filegroup(
    name = "javascript",
    srcs = glob(["*.mjs"]),
)

sh_test(
    name = "javascript_test",
    size = "medium",
    srcs = ["node_test.sh"],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        ":javascript",
        "//server:holdfast",
    ],
    tags = ["no-tsan"],
)
