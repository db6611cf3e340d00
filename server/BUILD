load("//tools/build:release.bzl", "release_units")

package(default_visibility = ["//visibility:public"])

_LIBRARIES = [
    "//client/cli",
    "//server/auth/cli",
    "//server/backup/cli",
    "//server/config",
    "//server/daemon",
    "//server/schedule/cli",
    "//server/tls",
    "//server/tls/cli",
    "@absl",
]

release_units(
    name = "release",
    tags = ["manual"],
    deps = _LIBRARIES,
)

cc_binary(
    name = "holdfast",
    srcs = ["main.cc"] + select({
        "//tools/build:release": [":release"],
        "//conditions:default": [],
    }),
    deps = select({
        "//tools/build:release": [":release"],
        "//conditions:default": _LIBRARIES,
    }),
)
