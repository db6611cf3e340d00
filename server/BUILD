load("//tools/build:release.bzl", "release_units")

package(default_visibility = ["//visibility:public"])

_LIBRARIES = [
    "//base:pure",
    "//cli",
    "//cli/apply",
    "//cli/auth",
    "//cli/backup",
    "//cli/kubernetes",
    "//cli/placement",
    "//cli/schedule",
    "//cli/security",
    "//cli/support",
    "//server/config",
    "//server/daemon",
    "//server/net/tls",
]

release_units(
    name = "release",
    tags = ["manual"],
    deps = _LIBRARIES,
)

# The objects of both binaries.
cc_library(
    name = "program",
    srcs = ["//cli:main.cc"] + select({
        "//tools/build:release": [":release"],
        "//conditions:default": [],
    }),
    linkstatic = True,
    visibility = ["//visibility:private"],
    deps = select({
        "//tools/build:release": [":release"],
        "//conditions:default": _LIBRARIES,
    }),
    alwayslink = True,
)

# Links glibc dynamically, so that tests can preload libraries into it.
cc_binary(
    name = "holdfast",
    deps = [":program"],
)

# What is shipped. It is position-independent, so its addresses are still randomized. Packed
# relocations save more bytes than glibc adds.
cc_binary(
    name = "holdfast_static",
    linkopts = ["-static-pie"] + select({
        ":gnu_linker": ["-Wl,-z,pack-relative-relocs"],
        "//conditions:default": ["-Wl,--pack-dyn-relocs=relr"],
    }),
    tags = ["manual"],  # sanitizers need a loader
    deps = [
        ":program",
        "//server/daemon/standalone:glibc_hooks",
    ],
)

# On in tools/build/tuned_binary.
config_setting(
    name = "gnu_linker",
    define_values = {"linker": "gnu"},
)
