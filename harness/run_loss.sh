#!/usr/bin/env bash
# A run that loses PERCENT (10) of all datagrams:
#
#   run_loss.sh PROJECT COUNT [PERCENT]
#
# HARNESS_RUN selects another script than run.sh:
#
#   HARNESS_RUN=run_kill.sh run_loss.sh PROJECT COUNT PERCENT leader
#
# This script needs ip, iptables and unshare. It adds a firewall rule in a separate network
# namespace, which disappears at the end of the run. The firewall of the machine is not changed.
# A user other than root gets the right to do so from a user namespace.
usage_of_rest='[PERCENT]' help_of_rest=$'  PERCENT  of the datagrams that are lost, a whole number (10)\n'
. "$(dirname -- "${BASH_SOURCE[0]}")/steps.sh"

[[ $# -ge 2 && ${3:-10} =~ ^[0-9]+$ ]] || usage
percent=${3:-10}
((percent <= 100)) || die "cannot lose $percent percent"

enter_namespace() {
    local tool namespaces=(--net)
    PATH=$PATH:/usr/sbin:/sbin # where iptables is, which only root has in its PATH
    for tool in ip iptables unshare; do
        type -P "$tool" >/dev/null || die "needs the program $tool (Debian: apt-get install iproute2 iptables util-linux)"
    done
    if ((EUID != 0)); then
        # Not -r, which does the same under the id 0: the roles would use root's folder in /tmp.
        namespaces+=(--map-current-user --keep-caps)
        unshare "${namespaces[@]}" -- true || die "cannot make a network namespace without root on this system: run this script with sudo"
        export XTABLES_LOCKFILE=/dev/null # iptables-legacy locks a file of root's, which a private firewall does not need
    fi
    HARNESS_OUTER_NET=$(readlink /proc/self/ns/net) exec unshare "${namespaces[@]}" -- "$0" "$@"
}

[[ -n ${HARNESS_OUTER_NET-} ]] || enter_namespace "$@"
[[ $HARNESS_OUTER_NET != "$(readlink /proc/self/ns/net)" ]] || die "still in the network namespace of the machine"

if ! { ip link set lo up && ip link set lo multicast on && ip route add 224.0.0.0/4 dev lo; }; then
    die "cannot set up lo in the network namespace"
fi
iptables -A INPUT -p udp -m statistic --mode random \
    --probability "$(awk -v percent="$percent" 'BEGIN { print percent / 100 }')" -j DROP || die "cannot make the firewall rule; if you are not root, try sudo"
say "losing $percent % of the datagrams"

exec "$harness/${HARNESS_RUN:-run.sh}" "$1" "$2" "${@:4}"
