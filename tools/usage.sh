# Answers --help and refuses unknown flags, so that a script can do both before a long build.
#
# Source this file before the script changes its directory. The comment at the top of the script is
# its help, and the flags that this comment names are the ones that the script accepts.
# This file must work with the Bash 3.2 and the BSD programs of macOS.

# The script's `bazel` is then a version that the build supports.
PATH=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/build/bin:$PATH

usage=$(sed -n '2,${/^#/!q;s/^# \{0,1\}//p;}' "$0")

# refuse MESSAGE: ends the script with the exit status for wrong arguments.
refuse() {
  echo "tools/${0##*/}: $1; see tools/${0##*/} --help" >&2
  exit 2
}

# continue_in_container ARGUMENT...: on a system other than Debian, tools/dev takes over the script.
continue_in_container() {
  local tools
  tools=$(cd "$(dirname "$0")" && pwd -P)
  if [[ -n ${HOLDFAST_DEV_HOST-} ]] || "$tools/build/system" &>/dev/null; then return; fi
  echo "tools/${0##*/}: this system is not Debian 12 or 13, so it continues in a container." >&2
  cd "$tools/.." && exec "$tools/dev" "$tools/${0##*/}" "$@"
}

# check_flags ARGUMENT...: arguments after -- belong to another program.
check_flags() {
  local argument known unknown=
  known=" $(grep -oE -- '--[a-z][a-z0-9-]*' <<<"$usage" | tr '\n' ' ' || true)"
  for argument; do
    case $argument in
      --) break ;;
      -h | --help)
        echo "$usage"
        exit 0
        ;;
      -[!0-9]*) [[ $known == *" ${argument%%=*} "* ]] || unknown=${unknown:-${argument%%=*}} ;;
    esac
  done
  [[ -z $unknown ]] || refuse "there is no flag $unknown"
}
