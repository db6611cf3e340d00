"""library_archive: the C++ client as a tar file to unpack below a prefix."""

_SCRIPT = """
set -euo pipefail
out=$1 pkg_config=$2 cmake_config=$3 generated=$4
shift 4
prefix=$out.files
trap 'rm -rf "$prefix"' EXIT
umask 022
install -Dm644 "$cmake_config" "$prefix/lib/cmake/holdfast/holdfast-config.cmake"
version=$(sed -n 's/.*kVersion.*"\\(.*\\)".*/\\1/p' base/version.h)
mkdir "$prefix/lib/pkgconfig"
sed "s/@VERSION@/$version/" "$pkg_config" >"$prefix/lib/pkgconfig/holdfast.pc"
{
  echo "create $prefix/lib/libholdfast.a"
  for file; do
    case $file in
      *.h) install -Dm644 "$file" "$prefix/include/holdfast/${file#"$generated"/}" ;;
      *.a) echo "addlib $file" ;;
    esac
  done
  echo save
} | ar -M
# Files only, so that unpacking leaves the permissions of existing folders alone.
find "$prefix" -type f -printf '%P\\n' | sort |
  tar --create --file "$out" --mtime=@1 --owner=0 --group=0 --directory "$prefix" --files-from -
"""

def _library_archive_impl(ctx):
    info = ctx.attr.library[CcInfo]

    # The alwayslink library replaces functions of Abseil, which is for a program to decide.
    files = info.compilation_context.headers.to_list() + [
        library.static_library or library.pic_static_library
        for linker_input in info.linking_context.linker_inputs.to_list()
        for library in linker_input.libraries
        if not library.alwayslink
    ]
    out = ctx.actions.declare_file(ctx.label.name + ".tar")
    configs = [ctx.file.pkg_config, ctx.file.cmake_config]
    ctx.actions.run_shell(
        command = _SCRIPT,
        arguments = [file.path for file in [out] + configs + [ctx.bin_dir] + files],
        inputs = configs + files,
        outputs = [out],
        mnemonic = "HoldfastLibrary",
        use_default_shell_env = True,
    )
    return [DefaultInfo(files = depset([out]), runfiles = ctx.runfiles([out]))]

library_archive = rule(
    implementation = _library_archive_impl,
    attrs = {
        "cmake_config": attr.label(allow_single_file = True, mandatory = True),
        "library": attr.label(providers = [CcInfo], mandatory = True),
        "pkg_config": attr.label(allow_single_file = True, mandatory = True),
    },
)
