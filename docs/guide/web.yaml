
# This host serves visitors, and runs the shop.
public-listen: [":80", "https://:443"]
publish: {shop.example.com: shop}
site:
  shop.example.com:
    compress: true
    # Browsers then use only HTTPS for this host, for a year.
    header: {Strict-Transport-Security: max-age=31536000}
# With this you agree to the terms of Let's Encrypt.
public-acme: ops@example.com
public-acme-secret-file: /etc/pingd/web.secret
public-ready-path: /ready
access-log: /var/log/pingd/access.log
# The shop's token can publish only these ports, so keep other programs off them.
service-register: {shop: "127.0.0.1:20000-20999"}
