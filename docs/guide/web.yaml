
# This host serves visitors, and runs the shop.
public-listen: [":80", "https://:443"]
publish: {shop.example.com: shop}
public-cert: /etc/pingd/site
public-ready-path: /ready
access-log: /var/log/pingd/access.log
# The shop's token can publish only these ports, so keep other programs off them.
service-register: {shop: "127.0.0.1:20000-20999"}
