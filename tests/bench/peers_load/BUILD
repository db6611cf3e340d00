cc_binary(
    name = "peers_load",
    testonly = True,
    srcs = ["peers_load_main.cc"],
    deps = ["//base:pure"],
)
