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
