# SPDX-License-Identifier: Apache-2.0
"""What boto3 and the AWS command line get, and what the SDKs of other languages depend on."""

import base64
import contextlib
import hashlib
import json
import signal
import socket
import subprocess
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from lab.waiting import expect
from sqs.nodes import TOKEN, TOOLS, Site, client, error_of, equal

UNSUPPORTED = "AWS.SimpleQueueService.UnsupportedOperation"


def take(sqs: Any, queue: str, **parameters: object) -> dict:
    parameters = {"WaitTimeSeconds": 20, "MessageSystemAttributeNames": ["All"]} | parameters
    return sqs.receive_message(QueueUrl=queue, **parameters)["Messages"][0]


def both_protocols(site: Site) -> None:
    sqs = client(site.url(1))
    sent = sqs.send_message(QueueUrl="mixed", MessageBody="grüß", MessageAttributes={
        "trace": {"DataType": "String", "StringValue": "a1"}})
    job = site.api(2, "/queues/mixed/lease", method="POST")["jobs"][0]
    equal((job["id"], job["text"], job["attributes"], job["attempts"]),
           (uuid.UUID(sent["MessageId"]).hex, "grüß", {"trace": "a1"}, 10_000), "the job")
    shown = subprocess.run(
        [site.pingd.with_name("pingctl"), "queues", "show", "mixed", sent["MessageId"], "--url",
         "http://127.0.0.1:5101", "--token-file", site.tokens], capture_output=True, text=True)
    equal("grüß" in shown.stdout, True, f"pingctl queues show, with {shown.stderr}")
    site.api(2, "/queues/mixed/ack", {"tokens": [job["token"]]})

    site.api(3, "/queues/mixed/jobs", {"base64": "/wA="})
    message = take(sqs, "mixed")
    equal((message["Body"], message["MessageAttributes"]["pingd.encoding"]["StringValue"]),
           ("/wA=", "base64"), "bytes that are no text")

    site.api(3, "/queues/limited/settings", {"attempts": 1}, "PATCH")
    # Any setting lets a program find the queue, and only a lease lists it.
    equal(sqs.list_queues(QueueNamePrefix="limited").get("QueueUrls"), None, "the listed queues")
    sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName="limited")["QueueUrl"], MessageBody="a")
    handle = take(sqs, "limited")["ReceiptHandle"]
    sqs.change_message_visibility(QueueUrl="limited", ReceiptHandle=handle, VisibilityTimeout=0)
    equal(site.api(1, "/queues/limited")["dead"], 1, "dead letters by the queue's attempts")


def settings(site: Site) -> None:
    """Each attribute that stands for a setting does so in both directions."""
    sqs, path = client(site.url(1)), "/queues/mapped/settings"
    pairs = {"VisibilityTimeout": "lease", "DelaySeconds": "delay", "MessageRetentionPeriod": "ttl",
             "ReceiveMessageWaitTimeSeconds": "sqsWait"}

    def policy(count: int) -> dict:
        return {"RedrivePolicy": json.dumps({
            "deadLetterTargetArn": "arn:aws:sqs:us-east-1:1:dead", "maxReceiveCount": count})}

    def read(*names: str) -> dict:
        return sqs.get_queue_attributes(
            QueueUrl="mapped", AttributeNames=names).get("Attributes", {})

    times = dict(zip(pairs, ["0", "2", "60", "4"], strict=True))
    sqs.create_queue(QueueName="dead")
    sqs.create_queue(QueueName="mapped", Attributes=times | policy(5))
    stored = site.api(2, path)
    equal([stored[name] for name in [*pairs.values(), "attempts"]], ["0s", "2s", "1m", "4s", 5],
           "the settings")
    equal([error_of(sqs.create_queue, QueueName="mapped", Attributes=policy(count))
           for count in (5, 6)], [None, "QueueAlreadyExists"], "further creations")
    site.api(2, path, dict(zip(pairs.values(), ["6s", "7s", "2m", "9s"], strict=True))
             | {"attempts": 10}, "PATCH")
    equal(read(*pairs), dict(zip(pairs, ["6", "7", "120", "9"], strict=True)), "the attributes")
    told = json.loads(read("All")["RedrivePolicy"])
    equal(told["maxReceiveCount"], 10, "the policy's count")
    equal(told["deadLetterTargetArn"].split(":")[-1], "dead", "the policy's target")
    sqs.set_queue_attributes(QueueUrl="mapped", Attributes=policy(2))
    equal(site.api(2, path)["attempts"], 2, "the attempts")
    sqs.set_queue_attributes(QueueUrl="mapped", Attributes={"RedrivePolicy": ""})
    told = json.loads(read("RedrivePolicy")["RedrivePolicy"])
    equal((site.api(2, path).get("attempts"), told["maxReceiveCount"]), (None, 60), "the default")
    equal(error_of(sqs.purge_queue, QueueUrl=told["deadLetterTargetArn"].split(":")[-1]),
           "InvalidParameterValue", "a purge of the placeholder")

    # A receipt handle is a token, and a token is a receipt handle.
    for body in "ab":
        sqs.send_message(QueueUrl="handles", MessageBody=body)
    site.api(2, "/queues/handles/ack", {"tokens": [take(sqs, "handles")["ReceiptHandle"]]})
    job = site.api(2, "/queues/handles/lease", method="POST")["jobs"][0]
    sqs.delete_message(QueueUrl="handles", ReceiptHandle=job["token"])
    expect("both deletions", lambda: site.api(1, "/queues/handles")["bytes"] == 0)


def visibility(site: Site) -> None:
    sqs = client(site.url(2))
    queue = sqs.create_queue(QueueName="slow", Attributes={
        "VisibilityTimeout": "1", "ReceiveMessageWaitTimeSeconds": "20"})["QueueUrl"]
    sqs.send_message(QueueUrl=queue, MessageBody="a", DelaySeconds=1)
    # Only the queue's own wait outlasts the delay.
    first = sqs.receive_message(QueueUrl=queue)["Messages"][0]
    for count in "234":
        message = take(sqs, queue)
        equal(message["Attributes"]["ApproximateReceiveCount"], count, "the receive count")
    equal(error_of(sqs.change_message_visibility, QueueUrl=queue, VisibilityTimeout=5,
                    ReceiptHandle=first["ReceiptHandle"]),
           "AWS.SimpleQueueService.MessageNotInflight", "an old handle")
    sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
    equal(sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=2).get("Messages"), None, "the rest")


def repeated_send(site: Site) -> None:
    ids = set()
    for number in (1, 2, 3):
        sqs = client(site.url(number))
        sqs.meta.events.register("before-send", lambda request, **_: request.headers.update(
            {"amz-sdk-invocation-id": "the-same"}))
        ids.add(sqs.send_message(QueueUrl="once", MessageBody="a")["MessageId"])
    sqs.send_message(QueueUrl="once", MessageBody="b")
    equal((len(ids), site.api(1, "/queues/once")["waiting"]), (1, 2), "ids and jobs")


def limits(site: Site) -> None:
    sqs = client(site.url(1))
    largest = "ü" * (1 << 19)
    sqs.send_message(QueueUrl="large", MessageBody=largest)
    message = take(sqs, "large")
    equal((message["Body"] == largest, message["MD5OfBody"]),
           (True, hashlib.md5(largest.encode()).hexdigest()), "the largest body")
    half = [{"Id": name, "MessageBody": "a" * 600_000} for name in "ab"]
    big = {"a": {"DataType": "Binary", "BinaryValue": bytes(50_000)}}
    send, create, change = sqs.send_message, sqs.create_queue, sqs.set_queue_attributes
    for code, action, parameters in [
        ("InvalidParameterValue", send, {"MessageBody": largest + "a"}),
        ("InvalidParameterValue", send, {"MessageBody": "a", "MessageAttributes": big}),
        ("InvalidMessageContents", send, {"MessageBody": "a\x00"}),
        ("InvalidMessageContents", send, {"MessageBody": "a\uffff"}),
        ("AWS.SimpleQueueService.BatchRequestTooLong", sqs.send_message_batch, {"Entries": half}),
        (UNSUPPORTED, send, {"MessageBody": "a", "MessageGroupId": "g"}),
        (UNSUPPORTED, sqs.tag_queue, {"Tags": {"a": "b"}}),
        ("InvalidParameterValue", change, {"Attributes": {"RedrivePolicy": "{}"}}),
        ("InvalidAttributeValue", change, {"Attributes": {"RedrivePolicy": "{"}}),
        (UNSUPPORTED, create, {"QueueName": "refused.fifo"}),
        (UNSUPPORTED, create, {"QueueName": "refused", "Attributes": {"FifoQueue": "true"}}),
        (UNSUPPORTED, create, {"QueueName": "refused", "tags": {"a": "b"}}),
    ]:
        place = {} if action == create else {"QueueUrl": "refused"}
        equal(error_of(action, **place, **parameters), code, str(parameters)[:80])
    equal([queue for queue in site.api(1, "/queues")["queues"] if "refused" in queue["name"]], [],
           "what refused requests have stored")
    try:
        urlopen(Request(site.url(1), b"Action=ListQueues&Version=2012-11-05"), timeout=60)
    except HTTPError as error:
        equal(b"only the JSON protocol" in error.read(), True, "the error for Query")
    else:
        equal(200, 400, "the status for Query")


def strangers_bodies(site: Site) -> None:
    """Clients without a token begin large bodies, and never finish them."""
    head = ("POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: AmazonSQS.SendMessage\r\n"
            "Authorization: AWS4-HMAC-SHA256 Credential=a/20260101/r/sqs/aws4_request, "
            f"SignedHeaders=host;x-amz-date;x-amz-target, Signature={'0' * 64}\r\n"
            "X-Amz-Date: 20260101T000000Z\r\nExpect: 100-continue\r\n"
            f"Content-Length: {2 << 20}\r\n\r\n")
    sqs = client(site.url(1))
    with contextlib.ExitStack() as stack:
        statuses = []
        for _ in range(70):
            stranger = stack.enter_context(socket.create_connection(("127.0.0.1", 5201), 60))
            stranger.sendall(head.encode())
            statuses.append(stranger.recv(100).split()[1])
        equal(statuses, [b"100"] * 64 + [b"503"] * 6, "the statuses")
        sqs.send_message(QueueUrl="large", MessageBody="small")
    large = {"QueueUrl": "large", "MessageBody": "a" * 99_999}
    expect("room", lambda: not error_of(sqs.send_message, **large))


def access(site: Site) -> None:
    worker, reader = "token-of-one-queue-0123456789", "token-that-reads-0123456789"
    site.tokens.write_text(f"{TOKEN}\n{worker} queue=own\n{reader} read\n")
    site.processes["n1"].send_signal(signal.SIGHUP)
    own, reads = client(site.url(1), worker), client(site.url(1), reader)
    expect("the reload", lambda: error_of(reads.list_queues) is None)
    client(site.url(1)).create_queue(QueueName="other")
    queue = own.create_queue(QueueName="own")["QueueUrl"]
    equal(own.list_queues()["QueueUrls"], [queue], "the queues of a token")
    for action, parameters in [
        (own.send_message, {"QueueUrl": "other", "MessageBody": "a"}),
        (own.set_queue_attributes, {"QueueUrl": queue, "Attributes": {"RedrivePolicy": json.dumps(
            {"deadLetterTargetArn": "arn:aws:sqs:us-east-1:1:other", "maxReceiveCount": 1})}}),
        (own.purge_queue, {"QueueUrl": queue}), (own.delete_queue, {"QueueUrl": queue}),
        (reads.receive_message, {"QueueUrl": queue}), (reads.create_queue, {"QueueName": "new"}),
    ]:
        equal(error_of(action, **parameters), "AccessDenied", action.__name__)
    equal(error_of(client(site.url(1), "wrong").list_queues), "SignatureDoesNotMatch", "wrong key")

    # A recorded signature is good for no other body, and for no other action.
    purge = {"X-Amz-Target": "AmazonSQS.PurgeQueue"}
    for change in (lambda request: setattr(request, "body", request.body.replace(b"own", b"owl")),
                   lambda request: request.headers.update(purge)):
        forger = client(site.url(1))
        forger.meta.events.register(
            "before-send", lambda request, change=change, **_: change(request))
        equal(error_of(forger.receive_message, QueueUrl=queue), "SignatureDoesNotMatch", "forged")

    with ThreadPoolExecutor() as pool:
        poll = pool.submit(error_of, own.receive_message, QueueUrl=queue, WaitTimeSeconds=20)
        expect("the poll", lambda: site.api(1, "/queues/own")["workers"])
        site.tokens.write_text(TOKEN + "\n")
        site.processes["n1"].send_signal(signal.SIGHUP)
        expect("the reload", lambda: error_of(reads.list_queues))
        site.api(2, "/queues/own/jobs", {"text": "a"})
        equal(poll.result(), "SignatureDoesNotMatch", "a poll whose token was taken away")
    equal(take(client(site.url(1)), queue)["Attributes"]["ApproximateReceiveCount"], "1", "count")
    log = (site.folder / "n1.log").read_text()
    equal(("a token was refused" in log, "0123456789" in log), (True, False), "the log")


def command_line(site: Site) -> None:
    def aws(*words: str) -> dict:
        run = subprocess.run([TOOLS / "aws", "--endpoint-url", site.url(3), "sqs", *words],
                             capture_output=True, check=True)
        return json.loads(run.stdout or "{}")
    queue = ["--queue-url", aws("create-queue", "--queue-name", "shell")["QueueUrl"]]
    aws("send-message", *queue, "--message-body", "teapot")
    message = aws("receive-message", *queue)["Messages"][0]
    equal(message["Body"], "teapot", "the body")
    aws("delete-message", *queue, "--receipt-handle", message["ReceiptHandle"])
    equal(site.api(1, "/queues/shell")["running"], 0, "running jobs")


def over_tls(site: Site) -> None:
    pem = site.folder / "node.pem"
    pem.touch(0o600)
    pem.touch(0o600)
    pem.write_bytes(subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "-"],
        capture_output=True, check=True).stdout)
    site.start(5, "--no-jobs", "--http-tls-cert", pem, "--http-tls-key", pem)
    site.wait_for_members(1, 2, 3, 1)
    url = site.url(5).replace("http", "https")
    sqs = client(url, verify=str(pem))
    queue = sqs.create_queue(QueueName="secret")["QueueUrl"]
    equal(queue, f"{url}/000000000000/secret", "the URL")
    sqs.send_message(QueueUrl=queue, MessageBody="a", MessageAttributes={
        "key": {"DataType": "Binary.key", "BinaryValue": base64.b64decode("/wA=")}})
    equal(take(sqs, queue, MessageAttributeNames=["All"])["MessageAttributes"],
           {"key": {"DataType": "Binary.key", "BinaryValue": b"\xff\0"}}, "the attributes")
    site.end("n5", signal.SIGTERM)


def polls_without_holders(site: Site) -> None:
    """Both holders freeze, and then the node that is asked stops."""
    holders = site.api(1, "/queues/frozen")["holders"]
    number = next(number for number in (1, 2, 3) if f"n{number}" not in holders)
    sqs = client(site.url(number))
    for name in holders:
        site.processes[name].send_signal(signal.SIGSTOP)
    end = time.monotonic() + 8
    while time.monotonic() < end:
        equal(error_of(sqs.receive_message, QueueUrl="frozen", WaitTimeSeconds=1), None, "a poll")
    for name in holders:
        site.processes[name].send_signal(signal.SIGCONT)
    site.wait_for_members(1, 2, 3)
    with ThreadPoolExecutor() as pool:
        poll = pool.submit(error_of, sqs.receive_message, QueueUrl="last", WaitTimeSeconds=20)
        expect("the poll", lambda: site.api(number, "/queues/last")["workers"])
        site.end(f"n{number}", signal.SIGTERM)
        equal(poll.result(), None, "a poll at a node that stops")
    site.start(number)
    site.wait_for_members(1, 2, 3)


def start_without_holders(site: Site) -> None:
    """What a framework calls before its first send works wherever that send does."""
    holders = [int(name[1:]) for name in site.api(1, "/queues/orphan")["holders"]]
    number = 6 - sum(holders)
    sqs = client(site.url(number))
    for holder in holders:
        site.end(f"n{holder}", signal.SIGTERM)
    url = f"{site.url(number)}/000000000000/orphan"
    responses = [
        sqs.list_queues(), sqs.get_queue_url(QueueName="orphan"),
        sqs.create_queue(QueueName="orphan", Attributes={"MaximumMessageSize": "262144"}),
        sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])]
    facts = [response["ResponseMetadata"] for response in responses]
    equal(["pingd-incomplete" in each["HTTPHeaders"] for each in facts[1:]], [True] * 3, "doubts")
    equal(len({uuid.UUID(each["RequestId"]) for each in facts}), 4, "different request ids")
    equal(error_of(sqs.send_message, QueueUrl=url, MessageBody="x"), None, "the send")
    equal(error_of(sqs.get_queue_attributes, QueueUrl=url, AttributeNames=["RedrivePolicy"]),
           "ServiceUnavailable", "a policy that is not known")
    for holder in holders:
        site.start(holder)
    site.wait_for_members(1, 2, 3)


def behind_a_proxy(site: Site) -> None:
    sqs = client(site.url(1))
    sqs.meta.events.register(
        "before-send", lambda request, **_: request.headers.update({"X-Forwarded-Proto": "https"}))
    equal(sqs.create_queue(QueueName="proxied")["QueueUrl"],
           site.url(1).replace("http", "https") + "/000000000000/proxied", "the URL")


SCENARIOS = [both_protocols, settings, visibility, repeated_send, limits, strangers_bodies, access,
             command_line, over_tls, polls_without_holders, start_without_holders, behind_a_proxy]
