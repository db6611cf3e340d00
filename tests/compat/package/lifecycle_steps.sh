# The steps of `lifecycle`, which runs them inside its throwaway system. They delete the service's
# data, so never run them anywhere else.
set -euo pipefail
[[ $0 == /srv/lifecycle_steps.sh ]]
trap 'journalctl --no-pager -n 30 -u holdfast' ERR
cd /srv

step() {
  echo "\$ $1"
  eval "$1"
}
property() { systemctl show --value --property "$1" holdfast; }
await_property() {
  for _ in {1..600}; do
    [[ $(property "$1") == "$2" ]] && return
    sleep 0.1
  done
  return 1
}
take() { step "holdfast work mail --max-jobs 1 -- cat | grep $1"; }

echo "# Install and start"
step 'dpkg --install holdfast_1.0_*.deb'
step 'systemctl enable --now holdfast'
step 'stat -c "%U %a" /var/lib/holdfast | grep "holdfast 700"'
step 'for body in first second third fourth; do holdfast enqueue mail $body; done'
take first

echo "# A killed node comes back"
step 'kill -9 $(property MainPID)'
step 'await_property NRestarts 1 && holdfast health --wait 1m'
take second

echo "# An upgrade restarts the node, and keeps its jobs and settings"
before=$(property MainPID)
step 'echo "max-body-bytes = 2MiB" >>/etc/holdfast/holdfast.conf'
step 'dpkg --install holdfast_1.1_*.deb'
step "test $(property MainPID) != $before && grep 2MiB /etc/holdfast/holdfast.conf"
take third

echo "# The timer takes an encrypted backup at once"
step 'holdfast backup key | install -o holdfast -m 600 /dev/stdin /etc/holdfast/backup.key'
step 'systemctl enable --now holdfast-backup.timer'
step 'for _ in {1..60}; do compgen -G "/var/backups/holdfast/*.hfb" && break; sleep 1; done'
step 'holdfast backup verify /var/backups/holdfast/*.hfb --backup-key-file /etc/holdfast/backup.key'
step '! holdfast backup verify /var/backups/holdfast/*.hfb'

echo "# An upgrade leaves the node running if the check says that all nodes must stop first"
before=$(property MainPID)
mkdir /srv/bin
printf '#!/bin/sh\necho "Or stop all nodes" >&2\nexit 2\n' >/srv/bin/holdfast
chmod +x /srv/bin/holdfast
step 'PATH=/srv/bin:$PATH dpkg --install holdfast_1.1_*.deb 2>&1 | grep "stop all nodes"'
step "test $(property MainPID) = $before"

echo "# Without its disk, the node does not start"
step 'systemctl stop holdfast && mv /var/lib/holdfast /srv/disk'
step '! systemctl start holdfast'
step 'journalctl --sync && journalctl -u holdfast -p err -o cat | grep "Is the disk mounted"'
step 'systemctl stop holdfast && rm -r /var/lib/holdfast && mv /srv/disk /var/lib/holdfast'
systemctl reset-failed

echo "# Removing the package keeps the jobs"
step 'systemctl start holdfast && dpkg --remove holdfast'
step '! systemctl is-active holdfast'
step 'dpkg --install holdfast_1.1_*.deb && systemctl start holdfast'
take fourth

echo "# A node that was removed from its cluster is not restarted"
step 'holdfast cluster add 2 127.0.0.1:7401'
holdfast serve --data-dir /srv/second --node-id 2 --listen 127.0.0.1:7401 --join 127.0.0.1:7400 \
  --listen-beanstalk none --listen-http none 2>/dev/null &
step 'holdfast health --endpoint 127.0.0.1:7401 --wait 1m'
step 'for _ in {1..60}; do holdfast cluster remove 1 --yes && break; sleep 1; done'
step 'await_property ActiveState failed && property ExecMainStatus | grep 78'
step 'property NRestarts | grep -x 0'
kill $!

echo "# Purging the package deletes the jobs, but not the backups or their key"
step 'dpkg --purge holdfast'
step 'test ! -e /var/lib/holdfast && test "$(ls -A /etc/holdfast)" = backup.key'
step 'ls /var/backups/holdfast/*.hfb'
echo "All steps passed."
