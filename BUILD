package(default_visibility = ["//visibility:public"])

exports_files([
    ".clang-tidy",
    "CHANGELOG.md",
    "README.md",
    "WORKSPACE",
    "package.json",
    "tools/dev",
    "tools/install",
    "tools/package",
    "tools/packages.txt",
    "tools/run",
    "tools/setup",
    "tools/test",
    "tools/usage.sh",
])
