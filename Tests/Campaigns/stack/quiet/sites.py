# SPDX-License-Identifier: Apache-2.0
"""The guide's shop with images and long polls, and three sites beside it that serve no page."""

from stack.guide import INTRANET, MONITOR, MOVED, STAGING, Stack, commands
from stack.hosts import SITE, expect

PASSWORD, PASSWORD_FILE = "teapot", "/etc/pingd/staging.htpasswd"
PORTS = "21000-21999"
# How long a long poll is held if there is no event.
POLL_SECONDS = 30

PAGES = f"""
import time

@app.get("/products/<number>")
def product(number):
    return "a product"

@app.get("/sale/<number>")
def sale(number):
    return "The sale has ended.", 410

@app.get("/images/<name>")
def image(name):
    time.sleep(float(flask.request.args.get("seconds", 0)))
    return flask.Response(bytes(200_000), mimetype="image/jpeg")

@app.get("/events")
def events():
    time.sleep(0.5 if "Pending" in flask.request.headers else {POLL_SECONDS})
    return []
"""
# Only the node's check, which lacks the header, ever gets a 200.
APPLICATIONS = f"""
def answering(status, *headers):
    def application(request, respond):
        is_visitor = "HTTP_X_FORWARDED_FOR" in request
        respond(status if is_visitor else "200 OK", [("Content-Length", "0"), *headers])
        return []
    return application

moved = answering("301 Moved Permanently", ("Location", "https://{SITE}/"))
intranet = answering("401 Unauthorized", ("WWW-Authenticate", 'Basic realm="staff"'))
"""
START_APPLICATIONS = f"""
for name in moved intranet; do
    systemd-run --unit $name --same-dir pingctl run --token-file /etc/pingd/admin.token \\
        --service $name --check / --port {PORTS} -- \\
        gunicorn --bind '127.0.0.1:{{port}}' others:$name
done
"""
# What is added to the guide's web.yaml, after the begin of a setting.
SETTINGS = {
    "\npublish: {": f"{MOVED}: moved, {INTRANET}: intranet, {STAGING}: shop, ",
    "\nsite:\n": f"  {STAGING}: {{password-file: {PASSWORD_FILE}}}\n",
    "\nservice-register: {": f'moved: "127.0.0.1:{PORTS}", intranet: "127.0.0.1:{PORTS}", '}


def build(stack: Stack) -> None:
    """Follows the guide on its first four hosts."""
    with open(stack.files / "shop.py", "a") as shop:
        shop.write(PAGES)
    (stack.files / "others.py").write_text(APPLICATIONS)
    web = stack.files / "web.yaml"
    for begin, addition in SETTINGS.items():
        web.write_text(web.read_text().replace(begin, begin + addition))
    stack.follow("Start the cluster", "Add the database", "Add the workers")
    for host in stack.webs:
        host.run(f'echo "ann:$(openssl passwd -6 {PASSWORD})" >{PASSWORD_FILE}')
    stack.follow("Publish the shop")
    for host in stack.webs:
        host.run(START_APPLICATIONS)
    stack.hosts[MONITOR].run(commands("Get alerts"))
    for host in stack.webs:
        expect("all certificates", lambda host=host: not host.attempt(
            "pingctl certificates").returncode)
