load("//tools/build:python.bzl", "holdfast_python_test")

# versions_test.py needs a released binary, so tools/upgrade-test runs it.

[holdfast_python_test(
    name = name,
    size = "large" if tags else "medium",
    srcs = [
        "basic_node.py",
        "raw_call.py",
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
        "//tests/data:level9/killed.tar.xz",
    ],
    main = name + ".py",
    tags = ["no-tsan"] + tags,
) for name, tags in {
    "batches_test": [],
    "calls_test": [],
    "cluster_test": [],
    "failover_test": ["slow"],
    "leases_test": [],
    "limits_test": [],
    "outage_test": ["slow"],
    "patience_test": ["slow"],
    "producer_test": [],
    "silence_test": [],
    "takeover_test": [],
}.items()]
