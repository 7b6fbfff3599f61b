# SPDX-License-Identifier: Apache-2.0
#
# Three nodes, and the files that the examples of pingctl name; HelpExampleTests sources this.
mkdir examples && cd examples || return
# The programs of other projects, too: no example may reach a host by ssh.
for program in notify deploy server reload report ship resize mail index send-mail evict \
    gunicorn uvicorn convert logger; do
    ln --symbolic /bin/true "$program"
done
printf '#!/bin/sh\ncat new.key\n' > ssh && chmod +x ssh
PATH=$PWD:$PATH
for file in release.json list notice.bin photo.jpg notes app.log; do echo '{}' > "$file"; done
(umask 077 && pingctl keys generate | tee new.key local.keyring > prod.token)
# The example that makes these files may be ended before it has written them.
mkdir own && (cd own && pingctl tls init web1) && ln --symbolic own/tls/ca.pem own/tls/admin.pem .
for index in 1 2 3; do
    pingd --name "web$index" --bind "127.0.0.1:$((7945 + index))" --join 127.0.0.1:7946 \
        --http "127.0.0.1:$((8945 + index))" --data-dir "data$index" --meta role=cache \
        --service-register 127.0.0.1/32 &> "web$index.log" &
done
pingctl wait --members 3
job=$(pingctl send --queue orders 17 -o json | grep --only-matching '[0-9a-f]\{32\}')

# Runs the example on standard input. One that follows or serves is ended after a moment.
example() {
    local line status=0
    read -r line
    line=${line//1f0c9a5e3b7d42a80000000001c4e1d2/$job}
    # The tests run as root, and must not change the machine's /etc/hosts.
    line=${line// \/etc\// ./}
    # A context would lead the later examples to another node.
    PINGCTL_URL=http://127.0.0.1:8946 timeout --signal KILL 0.7 bash -c "$line" \
        < /dev/null &> output || status=$?
    # One example asks at a terminal, and one is about a member with an unlucky name.
    grep --quiet 'needs a terminal\|called "next"' output && return
    ((status != 64)) && ! grep --quiet 'No member is called' output && return
    cat output
    return 1
}
