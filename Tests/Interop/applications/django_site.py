# SPDX-License-Identifier: Apache-2.0
"""django_site.py PORT SOCKET_PORT ORIGIN DATABASE: a login, an upload and a WebSocket."""
import sys
from threading import Thread
from urllib.parse import urlsplit

import django
from django.conf import settings

port, socket_port, origin, database = sys.argv[1:]
settings.configure(
    SECRET_KEY="test",
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=[urlsplit(origin).hostname],
    # The one setting that any proxy with TLS needs.
    SECURE_PROXY_SSL_HEADER=("HTTP_X_FORWARDED_PROTO", "https"),
    SESSION_COOKIE_SECURE=True,
    INSTALLED_APPS=[f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions")],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": database}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.common.CommonMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    TEMPLATES=[{
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "OPTIONS": {"loaders": [("django.template.loaders.locmem.Loader", {
            "registration/login.html": '<form id="login" method="post">{% csrf_token %}{{ form }}',
            "page": """<p id="size">{{ size }}</p>
                <form id="upload" method="post" enctype="multipart/form-data">
                {% csrf_token %}<input type="file" name="photo"></form>""",
        })]},
    }],
)
django.setup()

from django.contrib.auth.decorators import login_required  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402
from django.contrib.auth.views import LoginView  # noqa: E402
from django.contrib.sessions.backends.db import SessionStore  # noqa: E402
from django.core.management import call_command  # noqa: E402
from django.core.servers.basehttp import run  # noqa: E402
from django.core.wsgi import get_wsgi_application  # noqa: E402
from django.http import parse_cookie  # noqa: E402
from django.shortcuts import render  # noqa: E402
from django.urls import path  # noqa: E402
from websockets.sync.server import serve  # noqa: E402


@login_required
def page(request):
    return render(request, "page", {"size": sum(file.size for file in request.FILES.values())})


def chat(socket):
    session = SessionStore(parse_cookie(socket.request.headers["Cookie"])["sessionid"])
    user = User.objects.get(pk=session["_auth_user_id"])
    for message in socket:
        socket.send(f"{user}: {message}")


urlpatterns = [path("", page), path("accounts/login/", LoginView.as_view())]
call_command("migrate", verbosity=0)
User.objects.create_user("ann", password="s3cret")
sockets = serve(chat, "127.0.0.1", int(socket_port), origins=[origin])
Thread(target=sockets.serve_forever, daemon=True).start()
run("127.0.0.1", int(port), get_wsgi_application(), threading=True)
