load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "signatures_test",
    size = "small",
    srcs = [
        "builds.py",
        "readers/cpp.py",
        "signatures.py",
    ],
    main = "signatures_test.py",
)

filegroup(
    name = "for_node",
    srcs = glob(["*/node.txt"]) + [
        "builds.py",
        "readers/cpp.py",
        "readers/node.mjs",
        "signatures.py",
    ],
    visibility = ["//tests/clients:__pkg__"],
)
