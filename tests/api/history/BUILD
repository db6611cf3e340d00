load("//tools/build:python.bzl", "holdfast_python_test")

holdfast_python_test(
    name = "faults_test",
    size = "medium",
    srcs = [
        "scene.py",
        "//tests/api/contract:helpers",
        "//tests/api/contract:streams",
    ],
    args = ["$(rootpath //server:holdfast)"],
    data = ["//server:holdfast"],
    main = "faults_test.py",
    # The node runs with libfaketime.
    tags = ["no-tsan"],
)
