#!/usr/bin/env bash
# A run that loses PERCENT (10) of all datagrams:
#
#   run_loss.sh PROJECT COUNT [PERCENT]
#
# HARNESS_RUN selects another script than run.sh:
#
#   HARNESS_RUN=run_kill.sh run_loss.sh PROJECT COUNT PERCENT leader
#
# This script needs root, ip, iptables and unshare. It adds a firewall rule in a separate network
# namespace, which disappears at the end of the run. The firewall of the machine is not changed.
usage_of_rest='[PERCENT]' help_of_rest=$'  PERCENT  of the datagrams that are lost, a whole number (10)\n'
. "$(dirname -- "${BASH_SOURCE[0]}")/steps.sh"

[[ $# -ge 2 && ${3:-10} =~ ^[0-9]+$ ]] || usage
percent=${3:-10}
((percent <= 100)) || die "cannot lose $percent percent"

enter_namespace() {
    local tool
    ((EUID == 0)) || die "needs root, to make a network namespace and a firewall rule in it"
    for tool in ip iptables unshare; do
        type -P "$tool" >/dev/null || die "needs the program $tool (Debian: apt-get install iproute2 iptables util-linux)"
    done
    HARNESS_OUTER_NET=$(readlink /proc/self/ns/net) exec unshare --net -- "$0" "$@"
}

[[ -n ${HARNESS_OUTER_NET-} ]] || enter_namespace "$@"
[[ $HARNESS_OUTER_NET != "$(readlink /proc/self/ns/net)" ]] || die "still in the network namespace of the machine"

if ! { ip link set lo up && ip link set lo multicast on && ip route add 224.0.0.0/4 dev lo; }; then
    die "cannot set up lo in the network namespace"
fi
iptables -A INPUT -p udp -m statistic --mode random \
    --probability "$(awk -v percent="$percent" 'BEGIN { print percent / 100 }')" -j DROP || die "cannot make the rule"
say "losing $percent % of the datagrams"

exec "$harness/${HARNESS_RUN:-run.sh}" "$1" "$2" "${@:4}"
