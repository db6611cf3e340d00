load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "worst_requests.py",
        "//tests/api/contract:helpers",
        "//tests/api/http2:wire.py",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        tests,
    ],
    data = [
        "//proto:descriptor_sets",
        "//proto/grpc:standard_descriptor_set.pb",
        "//server:holdfast",
    ],
    main = "worst_requests_test.py",
    tags = [
        "no-tsan",
        "slow",
    ],
    visibility = ["//visibility:public"],
) for name, tests in {
    "grpc_test": "GrpcTest",
    "json_test": "JsonTest",
}.items()]

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "//tests/api/contract:helpers",
        "//tests/api/http2:wire.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = [
        "//proto:descriptor_sets",
        "//proto/grpc:standard_descriptor_set.pb",
        "//server:holdfast",
    ],
    main = name + ".py",
    tags = [
        "no-asan",
        "no-tsan",
    ],
) for name in [
    "budget_test",
    "exhaustion_test",
]]
