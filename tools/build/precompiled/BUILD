load(":precompiled.bzl", "precompiled_header", "precompiled_toolchain")

package(default_visibility = ["//visibility:public"])

precompiled_header(
    name = "tidy",
    out = "tidy.pch",
    tags = ["manual"],
)

precompiled_toolchain(
    name = "clang",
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
