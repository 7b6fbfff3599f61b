#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# pypi.sh FOLDER REQUIREMENTS: makes a virtual environment with these packages, unless it is there.
set -eu
cmp --silent "$2" "$1/requirements.txt" && exit
rm -rf "$1"
python3 -m venv "$1"
"$1/bin/pip" install --quiet --disable-pip-version-check --requirement "$2"
# Last, so that an interrupted installation is repeated.
cp "$2" "$1/requirements.txt"
