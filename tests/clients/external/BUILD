load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "installed_test",
    size = "medium",
    srcs = [
        "projects.py",
        "//tests/clients:suite",
    ],
    args = [
        "$(rootpath //server:holdfast)",
        "$(rootpath //client/install:library)",
    ],
    data = [
        "//client/examples/cpp:mail.cc",
        "//client/install:library",
        "//docs:cpp.md",
        "//server:holdfast",
    ],
    main = "installed_test.py",
    tags = [
        "slow",
        "no-asan",
        "no-tsan",
    ],
)
