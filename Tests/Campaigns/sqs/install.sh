#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Installs the clients of SQS, and moto to compare with, from PyPI into .build/sqs.
set -eu
cd "$(dirname "$0")/../../.."
tools=.build/sqs wanted=Tests/Campaigns/sqs/requirements.txt
cmp --silent "$wanted" "$tools/requirements.txt" && exit
rm -rf "$tools"
python3 -m venv "$tools"
"$tools/bin/pip" install --quiet --disable-pip-version-check --requirement "$wanted"
# For the PATH of the pages, which must not get this Python.
mkdir "$tools/commands"
ln --symbolic ../bin/aws ../bin/celery "$tools/commands"
cp "$wanted" "$tools/requirements.txt"
