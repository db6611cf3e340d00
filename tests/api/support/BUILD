load("//tools/build:python.bzl", "holdfast_python_test")

[holdfast_python_test(
    name = name,
    size = "medium",
    srcs = [
        "bundle.py",
        "//tests/api/http:node",
        "//tests/api/push:receiver.py",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = name + ".py",
    tags = ["no-tsan"] + tags,
    visibility = ["//visibility:public"],
) for name, tags in {
    "bundle_test": [],
    "settings_test": [],
    "silence_test": ["slow"],
}.items()]
