load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "history_test",
    size = "small",
    srcs = ["history.py"],
    main = "history_test.py",
)
