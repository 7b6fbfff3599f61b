# SPDX-License-Identifier: Apache-2.0
#
# What scripts/packaging/trial-systemd has done in its container, as root.
set -euo pipefail

say() { printf '%s\n' "$*"; }
fail() {
    say "trial-systemd: $*"
    journalctl --unit pingd --no-pager --output cat | tail -n 30
    exit 1
}

# wait_until SECONDS COMMAND...
wait_until() {
    local end=$((SECONDS + $1))
    until "${@:2}" > /dev/null 2>&1; do
        ((SECONDS < end)) || return 1
        sleep 0.1
    done
}

property() { systemctl show --property "$1" --value pingd; }
is_other() { [[ $(property MainPID) != "$1" && $(systemctl is-active pingd) == active ]]; }
said() { journalctl --unit pingd --no-pager --output cat | grep --quiet "$1"; }

settings=/etc/pingd/pingd.yaml
cat > $settings <<'TEXT'
name: one
bind: 127.0.0.1:7946
data-dir: /var/lib/pingd/journal
log-level: info
TEXT

systemctl start pingd || fail 'it does not start'
pid=$(property MainPID)
[[ $(awk '$1 == "Uid:" { print $2 }' "/proc/$pid/status") -ge 61184 ]] || fail 'it is somebody'
grep --quiet '^CapBnd:\s*0*$' "/proc/$pid/status" || fail 'it may what others may not'
grep --quiet '^Seccomp:\s*2$' "/proc/$pid/status" || fail 'it may call what it likes'
pingctl health > /dev/null || fail 'it is not ready'
pingctl send --to one --text kept > /dev/null
say "runs as nobody, without capabilities, behind a filter of system calls"

sed -i 's/log-level: info/log-level: debug/' $settings
systemctl reload pingd || fail 'it is not reloaded'
[[ $(property MainPID) == "$pid" ]] || fail 'a reload is a restart'
said 'reloaded.*log-level=debug' || fail 'it has not read its settings again'
echo 'profile: fast' >> $settings
! systemctl reload pingd 2> /dev/null || fail 'a reload with wrong settings succeeds'
[[ $(property MainPID) == "$pid" ]] || fail 'a failed reload ends it'
sed -i '/profile/d' $settings
say "is reloaded, and says if that fails"

kill -KILL "$pid"
wait_until 20 is_other "$pid" || fail 'it is not started again after a crash'
[[ $(pingctl consume reader --drain -o ndjson) == *'"text":"kept"'* ]] ||
    fail 'its messages are gone'
say "is started again after a crash, with what it had"

pid=$(property MainPID)
kill -STOP "$pid"
wait_until 60 is_other "$pid" || fail 'the watchdog does not find it'
said 'Watchdog timeout' || fail 'something else than the watchdog ended it'
say "is started again when it stalls"

echo 'profile: fast' >> $settings
! systemctl restart pingd 2> /dev/null || fail 'it starts with wrong settings'
[[ $(property ExecMainStatus) == 78 ]] || fail "wrong settings are $(property ExecMainStatus)"
# Longer than systemd's own patience, which is five starts in 10 s.
sleep 15
sed -i '/profile/d' $settings
wait_until 20 pingctl health || fail 'it stays away after its settings were corrected'
say "is back when its settings are corrected"

sed -i 's/^bind:.*/bind: 192.0.2.7:7946/' $settings
! systemctl restart pingd 2> /dev/null || fail 'it listens on an address that is not there'
ip address add 192.0.2.7/32 dev lo
wait_until 20 pingctl health || fail 'it stays away after its address has come'
say "is back when its address comes"

systemctl stop pingd
state=/var/lib/private/pingd
mount -t tmpfs -o size=4k tmpfs $state
! systemctl start pingd 2> /dev/null || fail 'it starts without room for its data'
[[ $(property ExecMainStatus) == 71 ]] || fail "a full disk is $(property ExecMainStatus)"
sleep 15
mount -o remount,size=64m $state
wait_until 20 pingctl health || fail 'it stays away after there was room on its disk'
systemctl stop pingd
umount $state
say "is back when its disk has room"

# As a comment in the unit has it.
(umask 077; echo "[\"$(head -c 32 /dev/urandom | base64)\"]" > /etc/pingd/keyring)
mkdir --parents /run/systemd/system/pingd.service.d
printf '[Service]\nLoadCredential=keyring:/etc/pingd/keyring\n' \
    > /run/systemd/system/pingd.service.d/keyring.conf
echo 'keyring: /run/credentials/pingd.service/keyring' >> $settings
systemctl daemon-reload
systemctl start pingd || fail 'it does not take a keyring that systemd passes'
said 'gossip is encrypted' || fail 'it does not use its keyring'
systemctl stop pingd
say "takes a secret that only root may read"

systemctl start pingd.socket
[[ $(curl --silent --max-time 20 http://127.0.0.1:8946/healthz) == '{"status":"ok"}' ]] ||
    fail 'its socket does not start it'
systemctl stop pingd.socket pingd
[[ $(property Result) == success ]] || fail "it ends with $(property Result)"
said 'Failed to set thread priority' && fail 'the runtime complains'
say "is started by its socket, and ends in order"
say passed
