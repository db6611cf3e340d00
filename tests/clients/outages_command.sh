#!/bin/bash
# `holdfast work` and `holdfast enqueue` in the roles of CONTRACT.md, as far as outages.py uses
# them. Without arguments, this is the handler.
#
#   outages_command.sh HOLDFAST serve|plain|work|drive ENDPOINTS QUEUE

if [[ ${2-} == drive ]]; then
  while read -r line; do
    "$1" enqueue "$4" "$line" --endpoint "$3" --timeout 60s >/dev/null || exit
    echo '{"event": "answer"}'
  done
  exit 0
elif (($# > 0)); then
  # The command's standard output is its result, so the events use another descriptor.
  exec "$1" work "$4" --endpoint "$3" --parallel 32 -- bash "$0" 3>&1 >/dev/null
fi

read -r job
for name in n kind gate ms; do
  [[ $job =~ \"$name\":\ *\"?([^\",\}]*) ]] && declare "$name=${BASH_REMATCH[1]}"
done
echo "{\"event\": \"start\", \"n\": ${n:?}, \"attempt\": $HOLDFAST_JOB_ATTEMPTS}" >&3
while ((SECONDS * 1000 < ${ms-0})) && kill -0 "$PPID" 2>/dev/null; do sleep 0.2; done
while [[ ${gate-} && ! -e $gate && -d ${gate%/*} ]]; do sleep 0.2; done
if [[ ${kind:?} == chain ]]; then
  echo "{\"queue\": \"$HOLDFAST_JOB_QUEUE.next\", \"body\": \"$n\"}" >>"$HOLDFAST_FOLLOW_UPS"
fi
echo "{\"event\": \"end\", \"n\": $n}" >&3
