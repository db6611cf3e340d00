package(default_visibility = ["//visibility:public"])

# The list stands for the thousands of files that tools/setup has installed from it.
filegroup(
    name = "pypi",
    srcs = [
        "packages.py",
        "requirements.txt",
    ],
)
