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
