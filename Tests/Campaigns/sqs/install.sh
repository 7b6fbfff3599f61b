#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Installs the clients of SQS, and moto to compare with, from PyPI into .build/sqs.
set -eu
cd "$(dirname "$0")/../../.."
scripts/parts/pypi.sh .build/sqs Tests/Campaigns/sqs/requirements.txt
# For the PATH of the pages, which must not get this Python.
mkdir -p .build/sqs/commands
[ -e .build/sqs/commands/celery ] || ln --symbolic ../bin/aws ../bin/celery .build/sqs/commands
