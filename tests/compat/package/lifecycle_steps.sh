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

echo "# The unit starts a binary that, like 0.1.0, knows no later flag and does not notify systemd"
mv /usr/bin/holdfast /usr/bin/holdfast.real
cat >/usr/bin/holdfast <<'EOF'
#!/bin/sh
[ "$*" != version ] || exec echo holdfast 0.1.0
[ "$*" = "serve --config /etc/holdfast/holdfast.conf" ] || exit 2
exec env -i /usr/bin/holdfast.real "$@"
EOF
chmod +x /usr/bin/holdfast
step 'timeout 60 systemctl restart holdfast && holdfast.real health --wait 1m'
mv /usr/bin/holdfast.real /usr/bin/holdfast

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
