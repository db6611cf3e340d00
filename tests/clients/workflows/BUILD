load("//tools/build:python.bzl", "holdfast_python_test")

filegroup(
    name = "compare",
    srcs = [
        "compare.py",
        "generator.py",
        "lives.py",
        "model.py",
        "trial.py",
        "//tests/harness:python",
    ],
    visibility = ["//tests/clients:__pkg__"],
)

holdfast_python_test(
    name = "model_test",
    size = "small",
    srcs = [":compare"],
    main = "model_test.py",
)
