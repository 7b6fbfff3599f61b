# Settings of pingd. Each key has the name of a flag; pingd(1) and "pingd --help" describe them.
# The service also reads the files in /etc/pingd/conf.d that end in .yaml, such as one for each site.
# To check all: pingd --config /etc/pingd/pingd.yaml --config /etc/pingd/conf.d --check-config
# To apply changes: systemctl reload pingd. The log lists the settings that need a restart.

# The name must be unique in the cluster. The default is the name of this machine.
#name: node1

# The address for gossip, which other members must reach over TCP and UDP.
#bind: 0.0.0.0:7946

# Only nodes with the cluster's key can join. To add this host to the cluster of web1, start pingd
# and run: ssh web1 pingctl invite | pingctl join -

# Members to join at each start, by their gossip ports.
#join:
#  - 192.0.2.1:7946
# To watch that cluster without joining it, write observe in the place of join.
# To join a Go or Serf cluster that has no key, also set gossip-insecure to true.

# The address of the HTTP API. Other machines can use the API only with http-token-file or
# http-tls-client-ca.
#http: 127.0.0.1:8946

# What users of this machine may do besides root. Without this, they see only members, status and
# metrics.
#http-user: {www-data: [read, send]}

# To use TLS there, set http-tls-cert to a file with the certificate and its key.

# The folder for messages, members and keys. systemd makes it for the service, which can write
# nowhere else. To give it a volume, mount that at /var/lib/private/pingd.
#data-dir: /var/lib/pingd

# To log each request to a service, set access-log to /var/log/pingd/access.log, and rotate it.
