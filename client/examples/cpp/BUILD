package(default_visibility = ["//tests:__subpackages__"])

exports_files([
    "conformance.cc",
    "mail.cc",
])

cc_binary(
    name = "conformance",
    testonly = True,
    srcs = ["conformance.cc"],
    deps = [
        "//client",
        "@absl",
    ],
)
