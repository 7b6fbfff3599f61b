
# PostgreSQL runs on this host, and only workers may reach it.
service: {db: "tcp://127.0.0.1:5432"}
# Its port is also open while it starts or recovers.
service-check-command: {db: "pg_isready --quiet --host 127.0.0.1 --username shop"}
service-allow: {db: ["tag:role=worker"]}
