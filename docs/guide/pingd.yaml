# The settings of every host. A node has the name of its host.
join: [web1, web2, back1, back2]
keyring: /var/lib/pingd/keyring
data-dir: /var/lib/pingd
# Open to the private network, for Prometheus and the dashboard.
http: 0.0.0.0:8946
http-token-file: /etc/pingd/tokens
