"""For the WORKSPACE of another project, which has this repository as @holdfast."""

load("//third_party:debian.bzl", "debian_library")

_RULES = [
    "bazel_skylib",
    "remote_coverage_tools",
    "rules_cc",
    "rules_java",
    "rules_proto",
    "rules_python",
]

def _stand_in_impl(ctx):
    root = ctx.path(Label("@holdfast//:WORKSPACE")).dirname
    for entry in ctx.path("%s/third_party/bazel/%s" % (root, ctx.name)).readdir():
        ctx.symlink(entry, entry.basename)

_stand_in = repository_rule(implementation = _stand_in_impl, local = True)

def holdfast_client_repositories(offline = False):
    """Declares @absl, @grpc and @protobuf as the system's libraries, unless they exist.

    Args:
      offline: also declares minimal versions of the rules that Bazel would download.
    """
    for name in ["absl", "grpc", "protobuf"]:
        if not native.existing_rule(name):
            debian_library(name = name, build_file = "@holdfast//third_party:%s.BUILD" % name)
    if offline:
        for name in _RULES:
            _stand_in(name = name)
