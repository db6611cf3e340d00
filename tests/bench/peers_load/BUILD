load("//tools/build:python.bzl", "holdfast_python_test")

cc_binary(
    name = "echo_server",
    testonly = True,
    srcs = ["echo_server_main.cc"],
    deps = ["//base:pure"],
)

cc_binary(
    name = "peers_load",
    testonly = True,
    srcs = ["peers_load_main.cc"],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//tests/bench",
    ],
)

holdfast_python_test(
    name = "wire_test",
    size = "small",
    srcs = ["//tests/harness:python"],
    args = ["$(rootpath :peers_load)"],
    data = [":peers_load"],
    main = "wire_test.py",
)
