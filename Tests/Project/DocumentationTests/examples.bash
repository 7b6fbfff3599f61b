# SPDX-License-Identifier: Apache-2.0
#
# Three nodes, and the files that the examples of pingctl name; HelpExampleTests sources this.
mkdir examples && cd examples || return
for program in notify deploy server reload report ship resize mail index send-mail evict; do
    ln --symbolic /bin/true "$program"
done
for file in release.json list notice.bin photo.jpg notes app.log; do echo '{}' > "$file"; done
(umask 077 && pingctl keys generate > new.key && pingctl keys generate > prod.token)
for number in 1 2 3; do
    pingd --name "web$number" --bind "127.0.0.1:$((7945 + number))" --join 127.0.0.1:7946 \
        --http "127.0.0.1:$((8945 + number))" --data-dir "data$number" --meta role=cache \
        --service-register 127.0.0.1/32 &> "web$number.log" &
done
pingctl wait --members 3

# Runs the example on standard input. One that follows or serves is ended after a moment.
example() {
    local line status=0
    read -r line
    # A context would lead the later examples to another node.
    PINGCTL_URL=http://127.0.0.1:8946 timeout --signal KILL 0.7 bash -c "$line" \
        < /dev/null &> output || status=$?
    ((status != 64)) && ! grep --quiet --ignore-case 'no member is called' output && return
    cat output
    return 1
}
