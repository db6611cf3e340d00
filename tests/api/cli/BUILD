load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = ["//tests/api/http:node"],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"],
) for name in [
    "groups_test",
    "workflows_test",
]]
