"""holdfast_proto_library: C++ code and a descriptor set from .proto files.

protoc, its C++ plugins and google/protobuf/*.proto are Debian's.
"""

load("//tools/build:joined.bzl", "JoinedInfo")

# The files whose methods have options: see method_options.py.
API_SOURCES = [
    "//proto/holdfast/auth/v1:sources",
    "//proto/holdfast/backup/v1:sources",
    "//proto/holdfast/basic/v1:sources",
    "//proto/holdfast/manage/v1:sources",
    "//proto/holdfast/placement/v1:sources",
    "//proto/holdfast/push/v1:sources",
    "//proto/holdfast/schedule/v1:sources",
    "//proto/holdfast/v1:sources",
]

# Only nodes may call these methods, so they need no permission.
_PEER_SOURCES = ["//proto/holdfast/peer/v1:sources"]

_ProtoSources = provider(
    doc = "The .proto files of a library and of what it imports.",
    fields = {"sources": "depset of File"},
)

def _root(ctx):
    """The folder that imports start from, also when Holdfast is another workspace's dependency."""
    return "/".join([part for part in (ctx.label.workspace_root, ctx.attr.root) if part]) or "."

def _join(ctx, name, code):
    """One source that includes all of `code`, so that the libraries' headers are parsed once."""
    lines = []
    private = ["file_default_instances", "schemas"]  # protoc uses these names in every file
    for file in code:
        number = hash(file.short_path) % 1000003
        lines += ["#define %s %s_%d" % (word, word, number) for word in private]
        lines.append('#include "%s/%s"' % (ctx.label.package, file.basename))
        lines += ["#undef " + word for word in private]
    stems = [file.basename[:-len(".cc")] for file in code]
    headers = ['#include "%s/%s.h"' % (ctx.label.package, stem) for stem in stems]
    joined = ctx.actions.declare_file("%s_%s.cc" % (ctx.label.name, name))
    ctx.actions.write(joined, "\n".join(headers + lines) + "\n")
    return joined

def _run_protoc(ctx, sources, inputs, outputs, arguments, mnemonic):
    arguments.add("-I" + _root(ctx))
    arguments.add("-I/usr/include")
    arguments.add_all(sources)
    ctx.actions.run(
        executable = "/usr/bin/protoc",
        arguments = [arguments],
        inputs = inputs,
        outputs = outputs,
        mnemonic = mnemonic,
        progress_message = "protoc %s" % ctx.label,
    )

def _generate_impl(ctx):
    inputs = depset(
        ctx.files.srcs,
        transitive = [dep[_ProtoSources].sources for dep in ctx.attr.deps],
    )
    suffixes = [".pb"] + ([".grpc.pb"] if ctx.attr.grpc else [])
    headers, code = [], []
    for source in ctx.files.srcs:
        stem = source.basename[:-len(".proto")]
        headers += [ctx.actions.declare_file(stem + suffix + ".h") for suffix in suffixes]
        code += [ctx.actions.declare_file(stem + suffix + ".cc") for suffix in suffixes]

    arguments = ctx.actions.args()
    out = ctx.bin_dir.path + "/" + _root(ctx)
    arguments.add("--cpp_out=" + out)
    if ctx.attr.grpc:
        arguments.add("--grpc_out=" + out)
        arguments.add("--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin")
    _run_protoc(ctx, ctx.files.srcs, inputs, headers + code, arguments, "HoldfastProto")

    arguments = ctx.actions.args()
    arguments.add("--include_imports")
    arguments.add("--include_source_info")
    arguments.add(ctx.outputs.descriptor_set, format = "--descriptor_set_out=%s")
    _run_protoc(
        ctx,
        ctx.files.srcs,
        inputs,
        [ctx.outputs.descriptor_set],
        arguments,
        "HoldfastProtoDescriptor",
    )
    services = [file for file in code if file.basename.endswith(".grpc.pb.cc")]
    joined = [_join(ctx, "messages", [file for file in code if file not in services])]
    if services:
        joined.append(_join(ctx, "services", services))
    return [
        DefaultInfo(files = depset(joined)),
        JoinedInfo(sources = joined, unit = ctx.attr.unit),
        OutputGroupInfo(headers = depset(headers), code = depset(code)),
        _ProtoSources(sources = inputs),
    ]

_generate = rule(
    implementation = _generate_impl,
    attrs = {
        "deps": attr.label_list(providers = [_ProtoSources]),
        "descriptor_set": attr.output(mandatory = True),
        "grpc": attr.bool(),
        "root": attr.string(),
        "srcs": attr.label_list(allow_files = [".proto"], mandatory = True),
        "unit": attr.string(),
    },
)

def holdfast_proto_library(
        name,
        srcs,
        deps = [],
        grpc = False,
        root = "",
        unit = "proto",
        visibility = None,
        **kwargs):
    """Declares a cc_library with the code generated from .proto files of this package.

    Files import each other by their path from `root`; code includes the result by its path from
    the repository's root ("proto/holdfast/v1/job.pb.h"). Also makes `<name>_descriptor_set.pb`,
    which has the imports and the comments in it.

    Args:
      name: the cc_library.
      srcs: .proto files.
      deps: other holdfast_proto_library targets whose files are imported.
      grpc: whether to generate services too.
      root: a folder above this package, whose BUILD file has the target include_root; empty: the
        repository's root. The same in all of `deps`.
      unit: its unit in the release binary: see tools/build/release.bzl.
      visibility: as everywhere.
      **kwargs: testonly, tags.
    """
    sources = "//%s:sources" % native.package_name()
    if sources.startswith("//proto/holdfast/") and sources not in API_SOURCES + _PEER_SOURCES:
        fail("add %s to API_SOURCES, so that its methods get access rules" % sources)
    _generate(
        name = name + "_generated",
        srcs = srcs,
        deps = [_generated(dep) for dep in deps],
        descriptor_set = name + "_descriptor_set.pb",
        grpc = grpc,
        root = root,
        unit = unit,
        visibility = visibility,
        **kwargs
    )
    for group in ["headers", "code"]:
        native.filegroup(
            name = name + "_" + group,
            srcs = [name + "_generated"],
            output_group = group,
            **kwargs
        )
    native.cc_library(
        name = name,
        srcs = [name + "_generated"],
        textual_hdrs = [name + "_code"],
        hdrs = [name + "_headers"],
        copts = ["-w"],
        deps = deps + (["@grpc//:grpc++"] if grpc else ["@protobuf"]) +
               (["//%s:include_root" % root] if root else []),
        visibility = visibility,
        **kwargs
    )

def _generated(dep):
    if ":" in dep:
        return dep + "_generated"
    return "%s:%s_generated" % (dep, dep.rpartition("/")[2])
