load("//tools/build:python.bzl", "holdfast_python_test")

exports_files(["tls_node.py"])

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "tls_node.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "cluster_test",
    "files_test",
    "ports_test",
]]
