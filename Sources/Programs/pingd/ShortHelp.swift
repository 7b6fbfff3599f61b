// SPDX-License-Identifier: Apache-2.0

/// The answer to `pingd -h`: what a newcomer needs, on a terminal of 80 by 24.
enum ShortHelp {
    static let text: String = """
        pingd turns a few Linux hosts into a cluster, with no central server. Any
        program can ask who is alive (GET /members) and message other hosts
        (POST /send), with curl or pingctl. It speaks HashiCorp's memberlist protocol,
        and includes an HTTPS reverse proxy and a replicated job queue.

        USAGE: pingd [<options>]
          pingd --name web1 --data-dir web1
          pingd --name web2 --bind :7947 --http :8947 --join localhost:7946 --ping 1s

          --name <name>                Unique in the cluster (default: the hostname)
          --bind <addr:port>           Gossip, UDP and TCP (default: 0.0.0.0:7946)
          --join <addr>                Gossip address of a node to join; repeatable
          --http <addr:port>           The HTTP API (default: 127.0.0.1:8946)
          --ping <interval>            Play ping/pong with the other members, like 1s
          --meta <key=value>           A tag that all members see; repeatable
          --data-dir <path>            Keep jobs, messages and certificates on disk
          --service <name=address>     A local application: api=http://127.0.0.1:3000
          --public-listen <addr:port>  Serve public websites here, like :80
          --publish <host=service>     Route a hostname to a service: example.com=api
          --config <path>              Read these settings from a YAML file or folder

        To add a host, run this on it: ssh web1 pingctl invite | pingctl join -
        Check a node with pingctl status. All settings: pingd --help, or man pingd.
        """
}
