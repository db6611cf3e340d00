load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "basic_node.py",
        "//tests/api/features:feature_node.py",
        "//tests/api/features:job_times.py",
        "//tests/api/http:node",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//proto/grpc:standard_descriptor_set.pb",
        "//proto/holdfast/basic/v1:basic_descriptor_set.pb",
        "//proto/holdfast/basic/v1:sources",
        "//server:holdfast",
        "//server/services/backup:testdata/corpus/format1.hfb",
    ],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "calls_test",
    "cluster_test",
    "leases_test",
    "silence_test",
]]
