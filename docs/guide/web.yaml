
# This host serves visitors, and runs the shop.
public-listen: [":80", "https://:443"]
publish: {shop.example.com: shop}
public-cert: /etc/pingd/site
public-ready-path: /ready
access-log: /var/log/pingd/access.log
service-register: 127.0.0.1/32
