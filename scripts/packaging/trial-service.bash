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
# CAP_NET_BIND_SERVICE alone.
grep --quiet '^CapBnd:\s*0*400$' "/proc/$pid/status" || fail 'it may what others may not'
grep --quiet '^Seccomp:\s*2$' "/proc/$pid/status" || fail 'it may call what it likes'
pingctl health > /dev/null || fail 'it is not ready'
pingctl send --to one --text kept > /dev/null
say "runs as nobody, with one capability, behind a filter of system calls"

# Not compared with ours: a container has an id of its own, which the service's /proc may not show.
user=$(property UID)
boot_id=$(nsenter --target "$pid" --mount --setuid "$user" --setgid "$user" \
    cat /proc/sys/kernel/random/boot_id 2>&1) || fail "it cannot read the boot id: $boot_id"
[[ $boot_id =~ ^[0-9a-f-]{36}$ ]] || fail "its boot id is $boot_id"
say "can read the boot id"

sed -i 's/log-level: info/log-level: debug/' $settings
systemctl reload pingd || fail 'it is not reloaded'
[[ $(property MainPID) == "$pid" ]] || fail 'a reload is a restart'
said 'reloaded.*log-level=debug' || fail 'it has not read its settings again'
echo 'profile: fast' >> $settings
! systemctl reload pingd 2> /dev/null || fail 'a reload with wrong settings succeeds'
[[ $(property MainPID) == "$pid" ]] || fail 'a failed reload ends it'
[[ $(property StatusText) == *'profile: '* ]] || fail "its status is $(property StatusText)"
said 'the reload failed: .*profile: ' || fail 'the command that reloads gives no reason'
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
# Longer than systemd's own limit, which is five starts in 10 s.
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

# As docs/SECURITY.md and the comments in the unit and in pingd.yaml have it.
keys() { pingctl keys --output name; }
(umask 077; echo "PINGD_KEY=$(pingctl keys generate)" > /etc/pingd/pingd.env)
sed -i 's|^data-dir:.*|data-dir: /var/lib/pingd|' $settings
systemctl restart pingd || fail 'it does not start with a key in pingd.env'
[[ -s /var/lib/pingd/keyring ]] || fail 'it makes no keyring from its key'
old=$(keys) || fail 'it does not show its keys'
pingctl keys rotate > /dev/null || fail 'its key cannot be replaced'
new=$(keys)
[[ -n $new && $new != *"$old"* ]] || fail 'it still has its old key'
systemctl restart pingd || fail 'it does not start after its key was replaced'
[[ $(keys) == "$new" ]] || fail 'the old key in pingd.env counts after a restart'
rm /etc/pingd/pingd.env
systemctl restart pingd || fail 'it does not start without pingd.env'
[[ $(keys) == "$new" ]] || fail 'its key goes with pingd.env'
say "takes a key from pingd.env, and keeps the one that replaces it"

# As docs/operate/journal.md has it. The data directory is the link that systemd makes, as in
# pingd.yaml.
pingctl send --to one --text saved > /dev/null
pingctl backup /srv/one.sqlite > /dev/null || fail 'it makes no backup'
pingctl send --to one --text later > /dev/null
systemctl stop pingd
rm /var/lib/pingd/journal.sqlite*
cp /srv/one.sqlite /var/lib/pingd/journal.sqlite
chown --reference=/var/lib/pingd/ /var/lib/pingd/journal.sqlite
systemctl start pingd || fail 'it does not start from its backup'
pingctl wait --members 1 || fail 'it is not ready after a restore'
pingctl send --to one --text restored > /dev/null || fail 'it stores nothing after a restore'
inbox=$(pingctl messages -o ndjson)
[[ $inbox == *'"text":"saved"'*'"text":"restored"'* && $inbox != *'"text":"later"'* ]] ||
    fail "after a restore its messages are $inbox"
[[ $(keys) == "$new" ]] || fail 'a restore takes its key'
systemctl stop pingd
say "is restored from its backup"

# refuses TEXT: whether --check-config fails, and says that.
refuses() {
    local words
    ! words=$(pingd --config $settings --check-config 2>&1) && [[ $words == *"$1"* ]] && return
    tail -n 3 <<< "$words"
    return 1
}
(umask 077; echo secret > /etc/pingd/token)
echo 'http-token-file: /etc/pingd/token' >> $settings
refuses 'cannot read /etc/pingd/token' || fail 'a file for root alone passes the check'
sed -i 's|^http-token-file:.*|access-log: /var/log/access.log|' $settings
refuses 'cannot write to /var/log/access.log' || fail 'a log in a read-only folder passes the check'
sed -i '/^access-log:/d' $settings
pingd --config $settings --check-config > /dev/null || fail 'good settings fail the check'
say "is checked as its own user"

mkdir --mode=777 /srv/data
sed -i 's|^data-dir:.*|data-dir: /srv/data|' $settings
refuses "mount it at $state" || fail 'a volume elsewhere passes the check'
! systemctl start pingd 2> /dev/null || fail 'it writes outside its folders'
wait_until 5 said "mount it at $state" || fail 'its error has no remedy for a volume'
sed -i 's|^data-dir:.*|data-dir: /var/lib/pingd|' $settings
# As docs/install.md has it.
systemctl stop pingd
install -d -m 700 /var/lib/private /var/lib/private/pingd /srv/data/pingd
cp -a /var/lib/private/pingd/. /srv/data/pingd
echo '/srv/data/pingd /var/lib/private/pingd none bind,nofail' >> /etc/fstab
systemctl daemon-reload
systemctl start pingd || fail 'it does not start on a volume'
[[ /var/lib/pingd/journal.sqlite -ef /srv/data/pingd/journal.sqlite ]] || fail 'it has no volume'
[[ $(pingctl messages -o ndjson) == *'"text":"restored"'* ]] || fail 'its data has not moved'
pingctl send --to one --text moved > /dev/null || fail 'it stores nothing on its volume'
systemctl stop pingd
say "moves to a volume"

systemctl start pingd
# A request that waits for its body keeps the stop going.
exec 3<> /dev/tcp/127.0.0.1/8946
printf 'POST /send HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n' >&3
systemctl stop --no-block pingd
is_stopping() { [[ $(property ActiveState) == deactivating ]]; }
wait_until 5 is_stopping || fail 'it does not begin to stop'
systemctl kill --signal KILL pingd
exec 3>&-
sleep 6
[[ $(property ActiveState) == failed ]] || fail 'it runs again after it was killed during a stop'
say "stays stopped"

# A keyring in a credential can be read, but its keys cannot be replaced (docs/SECURITY.md).
(umask 077; echo "[\"$(head -c 32 /dev/urandom | base64)\"]" > /etc/pingd/keyring)
mkdir --parents /run/systemd/system/pingd.service.d
printf '[Service]\nLoadCredential=keyring:/etc/pingd/keyring\n' \
    > /run/systemd/system/pingd.service.d/keyring.conf
echo 'keyring: /run/credentials/pingd.service/keyring' >> $settings
systemctl daemon-reload
systemctl start pingd || fail 'it does not take a keyring that systemd passes'
passed=$(keys) || fail 'it does not show its keys'
[[ -n $passed && $passed != "$new" ]] || fail 'it does not use its keyring'
! pingctl keys rotate > /dev/null 2>&1 || fail 'it replaces a key that it cannot store'
[[ $(keys) == "$passed" ]] || fail 'a failed rotation changes its keys'
systemctl stop pingd
say "takes a secret that only root may read"

# As docs/operate/other-clusters.md has it: observe in the place of join, here beside a member outside the
# unit.
cp $settings /srv/member.yaml
echo '127.0.0.1 db.example' >> /etc/hosts
cat > $settings <<'TEXT'
name: watcher
observe: [db.example:7950]
observe-interval: 1s
data-dir: /var/lib/pingd/observer
keyring: /run/credentials/pingd.service/keyring
TEXT
status_is() { [[ $(property StatusText) == "observing: $1" ]]; }
lists() { [[ $(pingctl members -o ndjson) == *'"name":"db"'*"\"state\":\"$1\""* ]]; }
systemctl start pingd || fail 'it does not start as an observer while no member answers'
status_is 'no member has responded' || fail "its status is $(property StatusText)"
pingd --name db --bind 127.0.0.1:7950 --http 127.0.0.1:8950 --keyring /etc/pingd/keyring \
    2> /srv/db.log &
db=$!
wait_until 20 lists alive || fail 'it does not observe the member'
[[ -z $(ss --no-header --listening --udp --tcp 'sport = 7946') ]] || fail 'it has a gossip port'
pid=$(property MainPID)
sed -i 's/^observe-interval:.*/observe-interval: 2s/' $settings
systemctl reload pingd || fail 'an observer is not reloaded'
# Longer than WatchdogSec.
sleep 35
[[ $(property MainPID) == "$pid" ]] || fail 'the watchdog ends an observer'
status_is '1 of 1 members alive' || fail "its status is $(property StatusText)"
systemctl stop pingd
[[ $(property Result) == success ]] || fail "an observer ends with $(property Result)"
kill "$db"
# The next node needs its ports.
wait "$db"
cp /srv/member.yaml $settings
say "observes a cluster, is reloaded, and answers the watchdog"

# The published site is the API of a second node.
pingd --name site --bind 127.0.0.1:7950 --http 127.0.0.1:8950 &> /srv/site.log &
site=$!
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=site -addext subjectAltName=DNS:localhost \
    -keyout /etc/pingd/site.key -out /etc/pingd/site.crt 2> /dev/null
chgrp users /etc/pingd/site.key
chmod 640 /etc/pingd/site.key
echo SupplementaryGroups=users >> /run/systemd/system/pingd.service.d/keyring.conf
systemctl daemon-reload
cat >> $settings <<'TEXT'
public-listen: [":80", "https://:443"]
public-cert: /etc/pingd/site.crt
publish: {localhost: site}
service: {site: "http://127.0.0.1:8950"}
site: {localhost: {compress: true, header: {Strict-Transport-Security: max-age=31536000}}}
access-log: /var/log/pingd/access.log
TEXT
systemctl start pingd || fail 'it does not start with a public listener'
wait_until 20 curl --fail --location --cacert /etc/pingd/site.crt http://localhost/healthz ||
    fail 'it serves no visitor'
wait_until 20 grep '"scheme":"https".*"status":200' /var/log/pingd/access.log ||
    fail 'it writes no access log'
# The rules are those of the guide's shop, and need the libraries that the package brings.
head=$(curl --silent --http2 --compressed --dump-header - --output /dev/null \
    --cacert /etc/pingd/site.crt https://localhost/openapi.yaml)
[[ $head == 'HTTP/2 200'* && $head == *strict-transport-security* ]] ||
    fail "its response over HTTP/2 is $head"
has_buffer_file() { [[ -n $(find "/proc/$(property MainPID)/fd" -lname '*/var/tmp/pingd-*') ]]; }
truncate --size 100M /srv/upload
curl --silent --limit-rate 2M --cacert /etc/pingd/site.crt -T /srv/upload https://localhost/ &
upload=$!
wait_until 30 has_buffer_file || fail 'it does not buffer a slow upload'
kill "$upload"
systemctl stop pingd
kill "$site"
cp /srv/member.yaml $settings
say "serves visitors on the ports 80 and 443, also with HTTP/2, logs them, and buffers their uploads"

systemctl start pingd.socket
[[ $(curl --silent --max-time 20 http://127.0.0.1:8946/healthz) == '{"status":"ok"}' ]] ||
    fail 'its socket does not start it'
systemctl stop pingd.socket pingd
[[ $(property Result) == success ]] || fail "it ends with $(property Result)"
said 'Failed to set thread priority' && fail 'the runtime complains'
say "is started by its socket, and ends in order"
say passed
