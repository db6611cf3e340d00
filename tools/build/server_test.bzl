"""Lets end-to-end tests run on a server binary that another configuration has built.

A test names //server:holdfast in its data, and finds it as server/holdfast. If HOLDFAST_BIN is
set in the environment of `bazel test --config=given_server`, the test gets that file instead.
"""

load(":tiers.bzl", "tier_tags")

_SERVER = "//server:holdfast"
_PATH = "server/holdfast"

def server_aware_test(name, args = [], data = [], tags = [], **kwargs):
    """Declares an sh_test. If it uses the server, it gets the tag "end-to-end".

    Such a test also gets "preloads" if it has a shared library in its data. The static binary
    cannot load one, so `tools/test --static` leaves out the tests with this tag. tiers.bzl adds
    more tags.

    Args:
      name: the test.
      args: as in sh_test.
      data: as in sh_test.
      tags: as in sh_test.
      **kwargs: as in sh_test.
    """
    if _SERVER in data:
        args = [argument.replace("$(rootpath %s)" % _SERVER, _PATH) for argument in args]
        data = [label for label in data if label != _SERVER] + ["//tools/build:tested_server"]
        tags = tags + ["end-to-end"]
        if any([label.endswith(".so") for label in data]):
            tags = tags + ["preloads"]
    tags = tags + tier_tags("//%s:%s" % (native.package_name(), name))

    # Any package may name the test in its `end_to_end`.
    kwargs.setdefault("visibility", ["//visibility:public"])
    native.sh_test(name = name, args = args, data = data, tags = tags, **kwargs)

def _tested_server_impl(ctx):
    runfiles = ctx.runfiles(ctx.files.data, symlinks = {_PATH: ctx.file.program})
    return [DefaultInfo(runfiles = runfiles)]

tested_server = rule(
    implementation = _tested_server_impl,
    attrs = {
        "data": attr.label_list(allow_files = True),
        "program": attr.label(allow_single_file = True, mandatory = True),
    },
)

def _given_server_impl(ctx):
    path = ctx.os.environ.get("HOLDFAST_BIN", "")
    if path.startswith("/") and ctx.path(path).exists:
        ctx.symlink(path, "holdfast")
        ctx.file("BUILD", 'exports_files(["holdfast"])')
    else:
        # Queries load this repository too, so only a build that needs the file may fail.
        message = "HOLDFAST_BIN must be the absolute path of a holdfast binary"
        ctx.file("BUILD", "\n".join([
            'genrule(name = "missing", outs = ["holdfast"], cmd = "echo %s >&2; false",' % message,
            '        visibility = ["//visibility:public"])',
        ]))

given_server = repository_rule(
    implementation = _given_server_impl,
    environ = ["HOLDFAST_BIN"],
    local = True,
)
