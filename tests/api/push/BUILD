load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["receiver.py"])

# versions_test.py needs a released binary, so tools/upgrade-test runs it.
[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "push_node.py",
        "receiver.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = data + ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name, data in {
    "crossings_test": [],
    "faults_test": [],
    "push_test": [
        "//docs:push.md",
        "//tests/pypi",
    ],
}.items()]
