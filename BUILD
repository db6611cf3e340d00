package(default_visibility = ["//visibility:public"])

exports_files([
    ".clang-tidy",
    "CHANGELOG.md",
    "README.md",
    "WORKSPACE",
    "package.json",
    "tools/install",
    "tools/package",
    "tools/packages.txt",
    "tools/run",
    "tools/usage.sh",
])
