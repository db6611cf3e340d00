#!/bin/bash
# Checks a source, and the headers that are given with it, with clang-tidy:
#
#   clang_tidy.sh RESULT SCOPE SOURCE [HEADER...] -- OPTION...
#
# SCOPE is the plugin of clang_tidy_scope.cc, and the options are the compiler's. SOURCE may join
# other sources. Prints what is found, and makes the file RESULT only if nothing is.
set -euo pipefail

result=$1 scope=$2 source=$3
shift 3
headers=()
while [[ $1 != -- ]]; do
  headers+=("$1")
  shift
done
options=("$@")

# check SOURCE [HEADER...]
check() {
  local files="{\"name\":\"$1\"}" includes=() header said
  for header in "${@:2}"; do
    files+=",{\"name\":\"$header\"}"
    includes+=(-include "$header")
  done
  said=$(/usr/bin/clang-tidy-14 --quiet --config-file=.clang-tidy --load="$scope" \
    --checks=holdfast-scope --header-filter='.*' --line-filter="[$files]" "$1" \
    "${options[@]}" "${includes[@]}" 2>&1) && return
  echo "$said"
  return 1
}

mapfile -t parts < <(sed -n 's/^#line 1 "\(.*\)"$/\1/p' "$source")
if ((${#parts[@]} == 0)); then
  # A spare joined file is empty.
  [[ ! -s $source && ${#headers[@]} == 0 ]] || check "$source" "${headers[@]}"
elif ! check "$source" "${headers[@]}" >/dev/null; then
  # clang-tidy names lines of the joined file. So check the parts alone, which also drops the
  # findings that only joining caused.
  status=0
  for part in "${parts[@]}"; do
    check "$part" "${headers[@]}" || status=1
    headers=()
  done
  ((status == 0)) || exit 1
  echo "Slow: the parts of $source pass only one at a time."
fi
touch "$result"
