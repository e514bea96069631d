# Functions for the run*.sh scripts in this folder, which source this file. They
# call `setup "$@"` first. check_all.sh sources it, too.
# shellcheck shell=bash
#
# Environment variables change a run. Times are in seconds and can have fractions:
#
#   HARNESS_ACCEPTORS        number of acceptors to start (acceptor_count of the settings, or 3)
#   HARNESS_PROPOSERS, HARNESS_LEARNERS, HARNESS_CLIENTS   the same for the other roles (2 each)
#   HARNESS_WAIT_ACCEPTORS   time from the acceptors' start to the learners' (1)
#   HARNESS_WAIT_LEARNERS    time from the learners' start to the proposers' (1)
#   HARNESS_WAIT_PROPOSERS   time from the proposers' start to the clients' (10)
#   HARNESS_WAIT_END         minimum time from the clients' start to the end (5); 0: no minimum
#   HARNESS_WAIT_CLIENTS     time limit after that for clients that are still sending (300)
#   HARNESS_WAIT_LISTS       time limit after that for learners to print the last values (60)
#   HARNESS_CONF             config file to use unchanged; default: a copy of paxos.conf, with its own ports
#   HARNESS_SETTINGS         lines that add to or override that copy, for example 'timeout 0.001'
#   HARNESS_OUT              folder for the run's files (out, next to the scripts)
set -u
shopt -s extglob nullglob

harness=$(cd -P -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd)
out=${HARNESS_OUT:-$harness/out}
declare -A pid_of=() # latest process of each role, by "ROLE ID"
failures=0

proposers=${HARNESS_PROPOSERS:-2}
learners=${HARNESS_LEARNERS:-2}
clients=${HARNESS_CLIENTS:-2}

usage() {
    printf 'usage: %s PROJECT COUNT %s\n  PROJECT  the folder with acceptor.sh, proposer.sh, learner.sh and client.sh\n' \
        "${0##*/}" "${usage_of_rest-}" >&2
    printf '  COUNT    how many values each client sends\n%s' "${help_of_rest-}" >&2
    exit 2
}

say() { printf '%s\n' "$1"; }

fail() {
    printf 'FAIL: %s\n' "$1"
    failures=$((failures + 1))
}

# leave exits, with 1 if there were failures. It then prints the command that shows the
# stores, if the project has linked them (link_from_out in paxos/role.sh) and they still exist.
leave() {
    ((failures > 0)) || exit 0
    [[ -d $out/stores ]] && printf 'to see what the stores contain:\n  %q inspect %q\n' "$out/paxos" "$out/stores"
    exit 1
}

die() {
    printf '%s: %s\n' "${0##*/}" "$1" >&2
    exit 2
}

# setup PROJECT COUNT checks the arguments and creates the config file, the
# values and an empty folder for the output.
setup() {
    [[ $# -ge 2 && $2 =~ ^[0-9]+$ ]] || usage
    project=$(cd -- "$harness" 2>/dev/null && cd -- "$1" 2>/dev/null && pwd) || die "no project folder $1"
    count=$2
    local role
    for role in acceptor proposer learner client; do
        [[ -x $project/$role.sh ]] || die "$project has no $role.sh that can be run"
    done
    rm -rf -- "$out"
    mkdir -p -- "$out/log" || die "cannot make the folder $out"
    out=$(cd -P -- "$out" && pwd)
    make_config
    acceptor_count=$(sed -nE 's/^[[:space:]]*acceptor_count[[:space:]]+0*([0-9]+).*/\1/p' "$conf")
    acceptors=${HARNESS_ACCEPTORS:-${acceptor_count:-3}}
    # The roles must not outlive this script, however it ends. After a normal end
    # this trap is removed.
    trap 'end_roles KILL' EXIT
    # One stop may arrive as two signals, and the second must not interrupt end_roles.
    trap 'trap "" INT TERM HUP; exit 130' INT TERM HUP
    make_values
}

# make_config sets $conf. The path is unique, so that pkill -f matches only this
# run. The standard groups get unique ports, too: concurrent runs would ignore each other's
# messages, but the messages would still fill their socket buffers.
make_config() {
    if [[ -n ${HARNESS_CONF-} ]]; then
        conf=$(readlink -f -- "$HARNESS_CONF")
        [[ -r $conf ]] || die "cannot read $HARNESS_CONF"
        kill_matching TERM # processes of an earlier run
        return
    fi
    conf=$out/paxos-$$.conf
    local port=$((10000 + $$ % 5000 * 4)) standard=5000 key value keys=()
    local -A setting=()
    # Of two lines with one key, the later one counts.
    while read -r key value; do
        [[ -n $key ]] || continue
        if [[ $key == key_file && $value != /* ]]; then
            # It is relative to paxos.conf. The whole path could have a space, which a config file cannot hold.
            ln -sf -- "$harness/$value" "$out/paxos.key"
            value=paxos.key
        fi
        [[ -n ${setting[$key]+set} ]] || keys+=("$key")
        setting[$key]=$value
    done < <(settings)
    for key in clients proposers acceptors learners; do
        # The groups identify a cluster, so stores that are kept need the same ones in each run.
        [[ -z ${PAXOS_DATA-} && ${setting[$key]-} == "239.0.0.1 $standard" ]] && setting[$key]="239.0.0.1 $port"
        port=$((port + 1))
        standard=$((standard + 1000))
    done
    for key in "${keys[@]}"; do
        printf '%-9s %s\n' "$key" "${setting[$key]}" >>"$conf"
        [[ $key == @(clients|proposers|acceptors|learners) ]] || say "setting: $key ${setting[$key]}"
    done
}

# settings prints the lines of paxos.conf, or the standard groups if there is no such
# file, and then HARNESS_SETTINGS. It removes comments, which other projects may not
# read, and what editors add: byte-order marks, the zeros of UTF-16, and CR.
settings() {
    {
        if [[ -e $harness/paxos.conf ]]; then
            cat -- "$harness/paxos.conf"
        else
            printf '%s 239.0.0.1 %s\n' clients 5000 proposers 6000 acceptors 7000 learners 8000
        fi
        printf '\n%s\n' "${HARNESS_SETTINGS-}"
    } | tr -d '\0\376\377' | tr -s '\r\t ' '\n  ' | LC_ALL=C sed $'s/^\xef\xbb\xbf//; s/#.*//'
}

need_three_acceptors() {
    [[ ${acceptor_count:-3} == 3 ]] || die "this run is for a cluster of 3 acceptors: remove acceptor_count from the config file"
}

make_values() {
    local id
    for ((id = 1; id <= clients; id++)); do
        "$harness/generate.sh" "$count" >"$out/prop$id"
    done
}

# ---- single roles --------------------------------------------------------------------------------------------------

# start NAME starts a role, such as "acceptor 1", as the classic scripts do: from
# the project folder.
start() {
    local role=${1% *} id=${1#* }
    local input=/dev/null output=$out/log/$role-$id.out
    [[ $role == learner ]] && output=$out/learn$id
    [[ $role == client ]] && input=$out/prop$id
    (cd -- "$project" && HARNESS_OUT=$out exec "./$role.sh" "$id" "$conf") <"$input" >"$output" 2>>"$out/log/$role-$id.log" &
    pid_of[$1]=$!
}

# start_all ROLE COUNT
start_all() {
    local id
    say "starting $2 x $1"
    for ((id = 1; id <= $2; id++)); do
        start "$1 $id"
    done
}

# kill_role NAME sends SIGKILL and waits until the process has ended. It keeps a
# learner's output for check_all.sh: a restarted learner prints the list from the
# start, and must print the same values again.
kill_role() {
    local printed=$out/learn${1#* } copy=1
    say "kill -9 $1"
    kill -9 "${pid_of[$1]}" 2>/dev/null || fail "$1 was dead before it was killed"
    wait "${pid_of[$1]}" 2>/dev/null
    unset "pid_of[$1]"
    [[ $1 == learner* ]] || return 0
    while [[ -e $printed.killed$copy ]]; do copy=$((copy + 1)); done
    mv -- "$printed" "$printed.killed$copy"
}

is_running() { kill -0 "${pid_of[$1]}" 2>/dev/null; }

# values COUNT prints "1 value" or "COUNT values".
values() { if (($1 == 1)); then echo "1 value"; else echo "$1 values"; fi; }

# pause SECONDS
pause() { [[ $1 == 0 ]] || sleep "$1"; }

# ---- a run, step by step -------------------------------------------------------------------------------------------

start_cluster() {
    start_all acceptor "$acceptors"
    pause "${HARNESS_WAIT_ACCEPTORS:-1}"
    start_all learner "$learners"
    pause "${HARNESS_WAIT_LEARNERS:-1}"
    start_all proposer "$proposers"
    pause "${HARNESS_WAIT_PROPOSERS:-10}"
    check_running
    ((failures == 0)) || leave
}

start_clients() {
    clients_began=$(now)
    start_all client "$clients"
}

# check_running reports every role that has exited without being killed.
check_running() {
    local name
    for name in "${!pid_of[@]}"; do
        [[ $name == client* ]] && continue
        is_running "$name" && continue
        wait "${pid_of[$name]}"
        fail "$name ended by itself, with exit code $?:"
        tail -n 5 -- "$out/log/${name/ /-}.log"
        unset "pid_of[$name]"
    done
}

# wait_for SECONDS COMMAND... runs the command every 20 ms until it succeeds. It
# fails after SECONDS.
wait_for() {
    local until=$(($(now) + $(microseconds "$1")))
    shift
    until "$@"; do
        (($(now) < until)) || return 1
        sleep 0.02
    done
}

# now prints the time in microseconds. Bash has a variable for it only from version 5.
now() { date +%s%6N; }

microseconds() { awk -v seconds="$1" 'BEGIN { printf "%d\n", seconds * 1000000 }'; }

no_client_runs() {
    local name
    for name in "${!pid_of[@]}"; do
        [[ $name == client* ]] && is_running "$name" && return 1
    done
    return 0
}

# lines FILE... prints the total number of lines.
lines() { cat -- "$@" 2>/dev/null | wc -l; }

# printed COUNT FILE... succeeds if each file has at least COUNT lines.
printed() {
    local file least=$1
    shift
    for file; do
        (($(lines "$file") >= least)) || return 1
    done
}

learned_files() {
    files=()
    local name
    for name in "${!pid_of[@]}"; do
        [[ $name == learner* ]] && files+=("$out/learn${name#* }")
    done
}

# finish_clients waits for the clients, and reports those that do not finish or
# that return an error.
finish_clients() {
    local name code
    wait_for "${HARNESS_WAIT_CLIENTS:-300}" no_client_runs
    for name in "${!pid_of[@]}"; do
        [[ $name == client* ]] || continue
        if is_running "$name"; then
            fail "$name has not finished"
            continue
        fi
        wait "${pid_of[$name]}"
        code=$?
        ((code == 0)) || fail "$name ended with exit code $code: $(tail -n 1 -- "$out/log/${name/ /-}.log")"
        unset "pid_of[$name]"
    done
}

check_nothing_learned() {
    local learned
    learned=$(lines "$out"/learn+([0-9]))
    if ((learned > 0)); then
        fail "$(values "$learned") learned without a majority of acceptors"
    else
        say "OK    nothing was learned without a majority of acceptors"
    fi
}

# finish waits as the classic harness does, then until all values are learned,
# and stops all roles.
finish() {
    local files
    pause "${HARNESS_WAIT_END:-5}"
    finish_clients
    learned_files
    wait_for "${HARNESS_WAIT_LISTS:-60}" printed "$(lines "$out"/prop+([0-9]))" "${files[@]}" ||
        fail "a learner has not printed everything that was sent"
    check_running
    end_roles TERM
    report
    leave
}

# end_roles SIGNAL stops all roles of this run with a signal, and kills processes that remain.
end_roles() {
    local name
    local -A told=()
    trap - EXIT
    ((${#pid_of[@]} > 0)) || return 0
    wait_for 60 tell_all "$1" || fail "a role did not end within 60 s of SIG$1"
    kill_matching KILL
    for name in "${!pid_of[@]}"; do
        wait "${pid_of[$name]}" 2>/dev/null
        case "$? $name" in
        0\ * | 143\ * | 137\ * | *client*) ;;
        *) fail "$name ended badly: $(tail -n 1 -- "$out/log/${name/ /-}.log")" ;;
        esac
        unset "pid_of[$name]"
    done
}

# matching prints the processes that have $conf in their command lines. pgrep and pkill may not be installed.
matching() {
    local commands=(/proc/[0-9]*/cmdline)
    grep -lsaF -f - "${commands[@]}" <<<"$conf" | cut -d / -f 3
}

# kill_matching SIGNAL sends the signal to these processes.
kill_matching() {
    local pid
    for pid in $(matching); do
        kill "-$1" "$pid" 2>/dev/null
    done
}

# tell_all SIGNAL sends the signal once to each process that pkill -f would match, and succeeds
# when no role is running. It must be repeated until then: a role that is just starting is
# briefly a copy of this script, and a process briefly has no command line during each exec.
tell_all() {
    local name pid
    for pid in $(matching); do
        [[ -n ${told[$pid]-} ]] || kill "-$1" "$pid" 2>/dev/null
        told[$pid]=1
    done
    for name in "${!pid_of[@]}"; do
        is_running "$name" && return 1
    done
    return 0
}

# report prints the time from the start of the clients to the last change of a learner's output.
report() {
    local file last=0 time
    for file in "$out"/learn+([0-9]); do
        time=$(stat -c %.6Y -- "$file")
        time=${time/[.,]/}
        [[ -s $file && $time -gt $last ]] && last=$time
        say "${file##*/}: $(values "$(lines "$file")")"
    done
    ((last > 0)) && [[ -n ${clients_began-} ]] &&
        printf 'last value printed %d ms after the clients were started\n' $(((last - clients_began) / 1000))
    return 0
}
