# SPDX-License-Identifier: Apache-2.0
#
# Builds what is measured: pingd as packaged, and the Go and C programs beside it. Sourced; sets
# pingd (unless it is set), bareloop, and each Go program by its name.

source scripts/parts/build.bash
[[ -n ${pingd:-} ]] || { release_build --product pingctl >&2 && pingd=$(release_program pingd); }
mkdir -p "$release_folder"
gogateway=$release_folder/gogateway
gomembers=$release_folder/gomembers
gobatches=$release_folder/gobatches
gosingles=$release_folder/gosingles
goqueues=$release_folder/goqueues
goserver=$release_folder/goserver
bareloop=$release_folder/bareloop
gcc -O2 -Wall -Wextra -Werror -o "$bareloop" scripts/benchmarks/bareloop/main.c
gopath=$(dpkg -L golang-github-hashicorp-memberlist-dev | sed -n 's#/src$##p' | head -n 1)
for program in gogateway gomembers gobatches gosingles goqueues goserver; do
    GO111MODULE=off GOFLAGS='' GOPROXY=off GOPATH=$gopath \
        go build -o "${!program}" "scripts/benchmarks/$program"/*.go
done
