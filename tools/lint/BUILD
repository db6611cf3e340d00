load("//tools/build:python.bzl", "holdfast_python_test")

# The rules. Each is a module with check(tree); each is tested in rules_test.py, or
# in a file with its name.
RULES = [
    "atomics",
    "classes",
    "clocks",
    "destructive",
    "exempt",
    "format",
    "history",
    "includes",
    "layout",
    "letter_case",
    "macros",
    "mentions",
    "names",
    "probes",
    "readmes",
    "returns",
    "sizes",
    "suites",
    "versions",
    "words",
]

_LIBRARY = [
    "cpp.py",
    "tree.py",
    "//tools/suites:table",
] + [rule + ".py" for rule in RULES]

holdfast_python_test(
    name = "rules_test",
    size = "small",
    srcs = _LIBRARY,
    main = "rules_test.py",
)

holdfast_python_test(
    name = "layout_test",
    size = "small",
    srcs = _LIBRARY,
    main = "layout_test.py",
)

holdfast_python_test(
    name = "letter_case_test",
    size = "small",
    srcs = _LIBRARY,
    main = "letter_case_test.py",
)

holdfast_python_test(
    name = "versions_test",
    size = "small",
    srcs = _LIBRARY,
    main = "versions_test.py",
)

holdfast_python_test(
    name = "suites_test",
    size = "small",
    srcs = _LIBRARY,
    main = "suites_test.py",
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

# The checks of .clang-tidy come from these modules. The other libraries are what the modules use.
genrule(
    name = "clang_tidy_plugin",
    srcs = ["clang_tidy_plugin.cc"],
    outs = ["clang_tidy_plugin.so"],
    cmd = "/usr/bin/g++ -std=c++17 -shared -fPIC -fno-rtti -fuse-ld=lld $< -o $@ " +
          "-isystem /usr/lib/llvm-14/include -L/usr/lib/llvm-14/lib -Wl,--exclude-libs,ALL " +
          "-Wl,--whole-archive " +
          "-lclangTidy{Bugprone,Concurrency,Google,Misc,Modernize,Performance}Module " +
          "-Wl,--no-whole-archive -lclangTidy{,Utils,CppCoreGuidelinesModule,ReadabilityModule}",
    tags = ["manual"],
)

# What the compiler reads to run clang-tidy's checks.
filegroup(
    name = "clang_tidy",
    srcs = [
        "clang_tidy_exempt.txt",
        "clang_tidy_plugin.so",
        "//:.clang-tidy",
    ],
    tags = ["manual"],
    visibility = ["//tools/build/precompiled:__pkg__"],
)

holdfast_python_test(
    name = "clang_tidy_test",
    size = "medium",
    srcs = [":clang_tidy"] + glob(["testdata/**"]),
    main = "clang_tidy_test.py",
)

test_suite(
    name = "lint",
    tags = ["lint"],
)
