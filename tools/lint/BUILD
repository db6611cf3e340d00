load("//tools/build:python.bzl", "holdfast_python_test")

# The rules. Each is a module with check(tree); each is tested in rules_test.py.
RULES = [
    "classes",
    "clocks",
    "exempt",
    "format",
    "includes",
    "macros",
    "mentions",
    "names",
    "readmes",
    "returns",
    "sizes",
    "words",
]

_LIBRARY = [
    "cpp.py",
    "tree.py",
] + [rule + ".py" for rule in RULES]

holdfast_python_test(
    name = "rules_test",
    size = "small",
    srcs = _LIBRARY,
    main = "rules_test.py",
)

# One test a rule over the whole repository. They read the real folder, of which Bazel knows
# nothing, so they run outside the sandbox and are never cached.
[holdfast_python_test(
    name = rule + "_lint",
    size = "small",
    srcs = _LIBRARY,
    args = [rule],
    data = ["//:WORKSPACE"],
    main = "lint.py",
    tags = [
        "external",
        "lint",
        "local",
        "no-cache",
        "no-sandbox",
    ],
) for rule in RULES]

# clang-tidy: see clang_tidy.bzl.
exports_files(["clang_tidy.sh"])

genrule(
    name = "clang_tidy_scope",
    srcs = ["clang_tidy_scope.cc"],
    outs = ["clang_tidy_scope.so"],
    cmd = "/usr/bin/g++ -std=c++17 -O1 -shared -fPIC -fno-rtti " +
          "-isystem /usr/lib/llvm-14/include $< -o $@",
    visibility = ["//visibility:public"],
)

holdfast_python_test(
    name = "clang_tidy_test",
    size = "medium",
    srcs = [
        "clang_tidy.sh",
        "clang_tidy_scope.so",
        "//:.clang-tidy",
    ] + glob(["testdata/**"]),
    main = "clang_tidy_test.py",
)

test_suite(
    name = "lint",
    tags = ["lint"],
)
