load("//tools/build:python.bzl", "holdfast_python_test")
load(":precompiled.bzl", "header_list", "precompiled_toolchain")

package(default_visibility = ["//visibility:public"])

config_setting(
    name = "tidy",
    define_values = {"tidy": "on"},
)

_TIDY = select({
    ":tidy": ["//tools/lint:clang_tidy"],
    "//conditions:default": [],
})

header_list(
    name = "api",
    srcs = [
        "api.inc",
        "libraries.inc",
    ],
    tags = ["manual"],
    deps = ["//proto/holdfast/v1"],
)

header_list(
    name = "engine",
    srcs = [
        "engine.inc",
        "api.inc",
        "libraries.inc",
    ],
    tags = ["manual"],
    deps = [
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/engine/node",
    ],
)

holdfast_python_test(
    name = "inline_headers_test",
    size = "small",
    srcs = ["inline_headers.py"],
    main = "inline_headers_test.py",
)

precompiled_toolchain(
    name = "clang",
    headers = ":api",
    inputs = _TIDY,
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
    headers = ":engine",
    inputs = ["asan_ignorelist.txt"] + _TIDY,
    variants = {"asan.pch": [
        "-fsanitize=address,undefined",
        "-fno-sanitize=vptr,function",
    ]},
)

precompiled_toolchain(
    name = "fuzz",
    headers = ":api",
    variants = {"fuzz.pch": [
        "-O1",
        "-fsanitize=fuzzer-no-link,address,undefined",
        "-fno-sanitize=vptr,function",
    ]},
)

precompiled_toolchain(
    name = "tsan",
    headers = ":engine",
    variants = {"tsan.pch": ["-fsanitize=thread"]},
)
