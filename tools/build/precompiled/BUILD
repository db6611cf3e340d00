load(":precompiled.bzl", "precompiled_toolchain")

package(default_visibility = ["//visibility:public"])

config_setting(
    name = "tidy",
    define_values = {"tidy": "on"},
)

precompiled_toolchain(
    name = "clang",
    inputs = select({
        ":tidy": ["//tools/lint:clang_tidy"],
        "//conditions:default": [],
    }),
    variants = {
        "optimized.pch": [
            "-O1",
            "-fmodules-strict-decluse",
        ],
        "plain.pch": ["-fmodules-strict-decluse"],
    },
)

precompiled_toolchain(
    name = "asan",
    inputs = ["asan_ignorelist.txt"],
    variants = {"asan.pch": [
        "-fsanitize=address,undefined",
        "-fno-sanitize=vptr,function",
    ]},
)

precompiled_toolchain(
    name = "fuzz",
    variants = {"fuzz.pch": [
        "-O1",
        "-fsanitize=fuzzer-no-link,address,undefined",
        "-fno-sanitize=vptr,function",
    ]},
)

precompiled_toolchain(
    name = "tsan",
    variants = {"tsan.pch": ["-fsanitize=thread"]},
)
