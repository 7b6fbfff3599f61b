
# PostgreSQL runs on this host, and only workers may reach it.
service: {db: "tcp://127.0.0.1:5432"}
service-allow: {db: ["tag:role=worker"]}
