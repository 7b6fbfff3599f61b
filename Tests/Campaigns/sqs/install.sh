#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Installs the clients of SQS, moto to compare with, and the packages of the recipes, from PyPI
# into .build/sqs.
set -eu
cd "$(dirname "$0")/../../.."
scripts/parts/pypi.sh .build/sqs Tests/Campaigns/sqs/requirements.txt
# For the PATH of the pages, which must not get this Python.
mkdir -p .build/sqs/commands
for command in aws celery django-admin gunicorn; do
    [ -e .build/sqs/commands/$command ] || ln --symbolic ../bin/$command .build/sqs/commands
done
