// SPDX-License-Identifier: Apache-2.0

/// The answer to `pingd -h`: what a newcomer needs, on a terminal of 80 by 24.
enum ShortHelp {
    static let text: String = """
        Runs a member of a gossip cluster, with an HTTP API.

        USAGE: pingd [<options>]
          pingd --name web1 --data-dir web1
          pingd --name web2 --bind :7947 --http :8947 --join localhost:7946 --ping 1s

          --name <name>                Unique in the cluster (default: the host's name)
          --bind <addr:port>           Gossip, UDP and TCP (default: 0.0.0.0:7946)
          --join <addr>                Gossip address of a node to join; repeatable
          --http <addr:port>           The HTTP API (default: 127.0.0.1:8946)
          --ping <interval>            Play ping/pong with the other members, like 1s
          --meta <key=value>           A tag that all members see; repeatable
          --data-dir <path>            Keep jobs, messages and certificates on disk
          --service <name=address>     An application here: api=http://127.0.0.1:3000
          --public-listen <addr:port>  Serve web sites to everybody, like :80
          --publish <host=service>     One of those sites: example.com=api
          --config <path>              Read these settings from a YAML file or folder

        To add a host, run there: ssh web1 pingctl invite | pingctl join -
        All settings, signals and exit codes: pingd --help, or man pingd.
        To ask a running node: pingctl status, or curl 127.0.0.1:8946/members.
        """
}
