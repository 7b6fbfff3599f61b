#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Stands for apt on a host of the campaign. The files of Debian's packages are in /usr already, so
# this does only what their installation scripts do. /srv/programs has the pingd to install,
# and its unit.
set -euo pipefail

install_pingd() {
    local former=''
    if [[ -e /usr/bin/pingd ]]; then
        former=$(pingd --version | tr - '~')
        sh /srv/packaging/debian/pingd.preinst upgrade "$former"
    fi
    ln -sf "$(realpath /srv/programs/pingd)" /usr/bin/pingd
    install -m 644 "$(realpath /srv/programs/pingd).service" /usr/lib/systemd/system/pingd.service
    install -m 644 /srv/packaging/{pingd.socket,pingd-retry.service} /usr/lib/systemd/system
    install -D -m 644 -t /usr/share/pingd /srv/packaging/pingd.rules.yml
    [[ -e /etc/pingd/pingd.yaml ]] || install -D -m 644 -t /etc/pingd /srv/packaging/pingd.yaml
    rm -f /usr/sbin/policy-rc.d
    sh /srv/packaging/debian/pingd.postinst configure "$former"
}

install_postgresql() {
    useradd --system --create-home --home-dir /var/lib/postgresql postgres
    pg_createcluster "$(basename -a /usr/lib/postgresql/* | sort -n | tail -n 1)" main
    systemctl enable --now postgresql
}

install_prometheus() {
    useradd --system --create-home --home-dir /var/lib/prometheus prometheus
    mkdir -p /etc/prometheus /etc/default
    touch /etc/default/prometheus
    systemctl enable prometheus
}

install_alertmanager() {
    install -m 644 /srv/alertmanager.yml /etc/prometheus
    echo ARGS=--cluster.listen-address= >/etc/default/prometheus-alertmanager
    systemctl enable --now prometheus-alertmanager
}

for word in "$@"; do
    case $word in
        ./pingd_*) install_pingd ;;
        ./pingctl_*) ln -sf "$(realpath /srv/programs/pingctl)" /usr/bin/pingctl ;;
        postgresql) install_postgresql ;;
        prometheus) install_prometheus ;;
        prometheus-alertmanager) install_alertmanager ;;
    esac
done
