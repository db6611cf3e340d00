#!/bin/bash
# `holdfast work` in the role `endings` of CONTRACT.md. Without arguments, this is the handler.
#
#   endings_command.sh HOLDFAST endings ENDPOINTS QUEUE

if (($# > 0)); then
  # The command's standard output is its result, so the events use another descriptor.
  exec "$1" work "$4" --endpoint "$3" --parallel "$ENDINGS_SLOTS" \
    --job-timeout "${ENDINGS_TIMEOUT_S}s" --wait-for-children -- bash "$0" 3>&1 >/dev/null
fi

trap 'cancelled=1' TERM
read -r job
field() { [[ $job =~ \"$1\":\ *\"?([^\",\}]*) ]] && echo "${BASH_REMATCH[1]}"; }
n=$(field n) handler=$(field handler) gate=$(field gate)
say() { echo "{\"event\": \"$1\", \"n\": $n, \"token\": \"$HOLDFAST_JOB_TOKEN\"}" >&3; }
follow_up() { echo "{\"queue\": \"$1\", \"body\": \"{\\\"n\\\": $n}\"}" >>"$HOLDFAST_FOLLOW_UPS"; }
await_gate() {
  trap '' TERM
  until [[ -e $gate ]]; do sleep 0.05; done
}

[[ $(field follow_up) == good ]] && follow_up next
say work
if [[ $(field cancel) != - && $handler != *future* ]]; then
  until [[ ${cancelled-} ]]; do sleep 0.05; done
  say cancelled
fi
case $handler in
  return) ;;
  error) exit 1 ;;
  crash) kill -KILL $$ ;;
  leave_state) [[ ! -s $HOLDFAST_FOLLOW_UPS ]] && echo >"$HOLDFAST_FOLLOW_UPS" ;;
  bad_follow_up) follow_up 'no:such name' ;;
  future) await_gate & ;;
  futures) true & await_gate & ;;
  *) exit 2 ;;
esac
