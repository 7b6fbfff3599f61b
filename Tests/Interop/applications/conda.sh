#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# conda.sh FOLDER: installs the programs of the sites' tests that Debian lacks, from conda-forge.
set -eu
[ -x "$1/bin/gitea" ] && [ -x "$1/bin/oauth2-proxy" ] && exit 0
command -v micromamba > /dev/null || { echo 'conda.sh: install micromamba first' >&2; exit 69; }
micromamba create --quiet --yes --prefix "$1" --channel conda-forge 'gitea>=1.25' 'oauth2-proxy>=7'
