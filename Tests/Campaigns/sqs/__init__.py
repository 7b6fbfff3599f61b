# SPDX-License-Identifier: Apache-2.0
"""boto3, the AWS command line, Dramatiq and Celery on three nodes with --sqs.

Drawn sequences of actions go to pingd and to moto. Celery runs its tasks in a calm cluster, and as
many while a holder is killed, another is wiped, and a node restarts or is upgraded. The recipe runs
tasks of half its timeout while each node is restarted in turn. A worker also rejects a task that
fails, and one that it does not know. The clients come from PyPI.

Fails if a task is lost, or runs twice without a fault; or if an answer differs from moto's without
a reason that comparison.py of this campaign lists.
"""

from lab import REPOSITORY
from lab.campaign import SEED, Campaign, Option

CAMPAIGN = Campaign(
    [Option("--tasks", "N", "Celery's tasks in each run", 200),
     Option("--sequences", "N", "drawn sequences", 5),
     Option("--timeout", "N", "the recipe's visibility timeout in seconds", 24), SEED,
     Option("--only", "NAME", "run only this scenario; repeatable"),
     Option("--upgrade-from", "PROGRAM", "the pingd that the upgraded node has at first")],
    install=["Tests/Campaigns/sqs/install.sh"], python=str(REPOSITORY / ".build/sqs/bin/python"),
)
