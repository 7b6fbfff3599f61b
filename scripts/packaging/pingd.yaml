# Configuration for pingd. Each key is named after a flag; see pingd(1) or "pingd --help".
# The service also reads /etc/pingd/conf.d/*.yaml, so you can keep each site in its own file.
# To validate: pingd --config /etc/pingd/pingd.yaml --config /etc/pingd/conf.d --check-config
# To apply changes: systemctl reload pingd. The log lists any that need a restart.

# The node's name, which must be unique in the cluster. The default is the hostname.
#name: node1

# The gossip address. Other members must be able to reach it over both TCP and UDP.
#bind: 0.0.0.0:7946

# Only nodes with the cluster's key can join. To add this host to web1's cluster, start pingd
# and run: ssh web1 pingctl invite | pingctl join -

# Gossip addresses of the members to join at startup.
#join:
#  - 192.0.2.1:7946
# To watch that cluster without joining it, use observe instead of join.
# To join a Go or Serf cluster that has no key, also set gossip-insecure to true.

# The address of the HTTP API. To open it to other machines, you must also set http-token-file or
# http-tls-client-ca.
#http: 127.0.0.1:8946

# API permissions for local users other than root. By default, they can see only members, status
# and metrics.
#http-user: {www-data: [read, send]}

# To serve the API over TLS, set http-tls-cert to a file with the certificate and its key.

# The directory for messages, members and keys. systemd creates it, and the service cannot keep
# its data anywhere else. To use a separate volume, mount it at /var/lib/private/pingd.
#data-dir: /var/lib/pingd

# To log every proxied request, set access-log to /var/log/pingd/access.log, and set up rotation.
