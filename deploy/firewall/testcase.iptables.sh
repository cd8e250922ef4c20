#!/bin/sh
# The example rules for iptables. Run this once on each firewall, before the daemons start.
set -eu
iptables -P FORWARD DROP
iptables -A FORWARD -i eth0 -m state --state ESTABLISHED,RELATED -j ACCEPT
iptables -A FORWARD -i eth1 -p tcp --syn -m state --state NEW -j ACCEPT
iptables -A FORWARD -i eth1 -p tcp -m state --state ESTABLISHED -j ACCEPT
iptables -A FORWARD -m state --state INVALID -j LOG
iptables -I POSTROUTING -t nat -s 192.168.0.3 -j SNAT --to 192.168.1.100
# While the VIPs move, a reply can arrive before its conntrack entry. The firewall must not answer it with a reset.
iptables -A INPUT -d 192.168.1.100 -m state --state INVALID -j DROP
