package(default_visibility = ["//tests:__subpackages__"])

exports_files([
    "conformance.cc",
    "mail.cc",
])

cc_binary(
    name = "conformance",
    testonly = True,
    srcs = [
        "conformance.cc",
        "conformance_endings.cc",
        "conformance_endings.h",
        "conformance_features.cc",
        "conformance_features.h",
        "conformance_warnings.cc",
        "conformance_warnings.h",
    ],
    deps = [
        "//client",
        "//proto/holdfast/schedule/v1:schedule",
        "@absl",
        "@nlohmann_json//:json",
    ],
)
