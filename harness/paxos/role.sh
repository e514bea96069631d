#!/usr/bin/env bash
# role.sh ROLE ID CONF [FLAG...] runs the acceptor, proposer, learner or client with number ID.
#
# role.sh clean removes the data of runs that have ended.
#
# acceptor.sh, proposer.sh, learner.sh, client.sh and main.py call this file and share nothing
# else. It finds the binary, chooses the role's data folder, and replaces itself by the
# binary with exec. No shell remains, so `pkill -f CONF` and `pkill -f "acceptor.sh 2"`
# match the role itself. The data folder (docs/course/harness.md describes the details):
#
#   PAXOS_DATA is set       PAXOS_DATA/ROLE-ID, no run key
#   started by a harness    a folder for this run, shared by all roles that the same harness process
#                           starts, but not with later runs; the binary gets the run key
#   started by hand         paxos-data/ROLE-ID next to CONF, kept permanently, no run key
#
# This script does not write to stdout, which is for a learner's values only, and
# does not read stdin, which has a client's values.
set -u
shopt -s nullglob extglob

here=${BASH_SOURCE[0]%/*}

die() {
    printf '%s: %s\n' "${role:-role}.sh" "$1" >&2
    exit 2
}

main() {
    [[ ${1-} == clean ]] && { open_runs && remove_ended_runs; return; }
    role=${1-} id=${2-} conf=${3-}
    [[ $role == @(acceptor|proposer|learner|client) ]] || die "unknown role '$role'"
    [[ $id =~ ^[1-9][0-9]*$ && -n $conf ]] || die "usage: $role.sh ID CONF (ID is 1 or more)"
    [[ -f $conf && -r $conf ]] || die "cannot read the config file $conf"

    find_binary
    local flags=(--id "$id" --config "$conf")
    # A harness has no key, and may name an interface or addresses to run on several hosts.
    export PAXOS_INSECURE=${PAXOS_INSECURE:-true}
    flags+=(--default-interface lo) # without such a name, all roles are on one host
    choose_place
    link_from_out
    [[ -n $run_key ]] && flags+=(--run-key "$run_key")
    if [[ $role != client ]]; then
        flags+=(--data-dir "$place/$role-$id")
        # Format a store at its first start, and again if that start was killed: the
        # file `identity` is written last, and a store without it has never voted.
        # The binary checks this, too, and refuses to format an existing store.
        [[ -e $place/$role-$id/identity ]] || flags+=(--init)
    fi
    # A run is short, and must not wait for an operator to free space.
    [[ $role == @(acceptor|learner) ]] && flags+=(--reserve 0)
    translate_log_level
    # main.py sets PAXOS_STDERR and PAXOS_PROCESS_NAME.
    if [[ -n ${PAXOS_STDERR-} ]]; then exec 2>>"$PAXOS_STDERR" || exit 2; fi
    # Harnesses use `pkill -f "acceptor.sh 2"` for scripts that do not exec, so the process
    # name contains the script's name and ID, and the binary's path as well.
    exec -a "${PAXOS_PROCESS_NAME:-$role.sh $id $conf $binary}" "$binary" "$role" "${flags[@]}" "${@:4}"
}

# translate_log_level sets PAXOS_LOG_LEVEL from LOGURU_LEVEL, which the course's own implementation reads.
translate_log_level() {
    local level=${LOGURU_LEVEL-}
    [[ -z ${PAXOS_LOG_LEVEL-} && -n $level ]] || return 0
    case ${level^^} in
    TRACE | DEBUG) level=trace ;; # the course's DEBUG shows the messages
    INFO | ERROR) level=${level,,} ;;
    SUCCESS) level=info ;;
    WARNING) level=warn ;;
    CRITICAL) level=error ;;
    *) die "LOGURU_LEVEL is '$level': want TRACE, DEBUG, INFO, SUCCESS, WARNING, ERROR or CRITICAL" ;;
    esac
    export PAXOS_LOG_LEVEL=$level
}

# ---- the binary ----------------------------------------------------------------------------------------------------

# find_binary sets $binary to PAXOS_BIN, the file next to this one, bin/paxos in
# the source tree, or paxos in PATH.
find_binary() {
    local tree=$here/../..
    if [[ -n ${PAXOS_BIN-} ]]; then
        binary=$PAXOS_BIN
        [[ -f $binary && -x $binary ]] || die "PAXOS_BIN names $binary, which is not a program"
        return
    fi
    binary=$here/paxos
    in_source_tree "$tree" && [[ $tree/bin/paxos -nt $binary ]] && binary=$tree/bin/paxos
    [[ -f $binary && -x $binary ]] && return
    binary=$(type -P paxos) && return
    in_source_tree "$tree" && die "the binary is not built yet: run 'make build' in $(cd -P "$tree" && pwd)"
    die "no paxos binary: put it into $here, or into PATH, or name it in PAXOS_BIN"
}

in_source_tree() {
    [[ -f $1/go.mod && -d $1/cmd/paxos ]]
}

# ---- the data folder -----------------------------------------------------------------------------------------------

# choose_place sets $place, the parent of the role's folder, and $run_key, which can be empty.
choose_place() {
    run_key='' place=''
    if [[ -n ${PAXOS_DATA-} ]]; then
        place=$PAXOS_DATA
        mkdir -p -- "$place" || die "cannot make the folder $place, which PAXOS_DATA names"
        return
    fi
    open_runs
    if find_harness || find_living_run || find_harness_in_group; then
        enter_run
        return
    fi
    place=${conf_path%/*}/paxos-data # the binary's own default
    [[ $role == client ]] || mkdir -p -- "$place" || die "cannot make the folder $place: name another one in PAXOS_DATA"
}

# link_from_out links the stores and the binary from the folder of a run's files, which steps.sh names and
# has emptied. The first role makes the links. They are only for people: no role finds its store through them.
link_from_out() {
    [[ -n ${HARNESS_OUT-} && ! -L $HARNESS_OUT/stores ]] || return 0
    ln -sT -- "$(readlink -f -- "$binary")" "$HARNESS_OUT/paxos"
    ln -sT -- "$(readlink -f -- "$place")" "$HARNESS_OUT/stores"
} 2>/dev/null

# open_runs sets the common parts of the names of runs:
#
#   $runs       folder with the folders of runs, for this user and this host only
#   $boot       identifies the current boot of the machine
#   $pid_space  identifies the PID namespace; a process ID is valid only within it and this boot
#   $conf_path  absolute path of the config file
#   $pair       checksum of the paths of the config file and the project folder
open_runs() {
    runs=${TMPDIR:-/tmp}/paxos-$EUID@${HOSTNAME:-localhost}
    if ! mkdir -m 700 -- "$runs" 2>/dev/null; then
        # Another user may have created it first, in a folder that is writable for all users.
        [[ -d $runs && -O $runs && ! -L $runs ]] || die "cannot use the folder $runs: set TMPDIR or PAXOS_DATA"
    fi
    boot=none
    [[ -r /proc/sys/kernel/random/boot_id ]] && read -r boot </proc/sys/kernel/random/boot_id
    boot=${boot:0:8}
    { read -r pid_space; read -r conf_path; } < <(readlink -f -- /proc/self/ns/pid "${conf:-/}")
    pid_space=${pid_space//[!0-9]/}
    pid_space=${pid_space: -10}
    pair=$(printf '%s\n%s\n' "$conf_path" "$here" | cksum)
    pair=${pair%% *}
}

# run_of PID STARTED NAME sets the variable NAME to the key of the run that a
# harness process leads, for this config file and project.
run_of() {
    printf -v "$3" '%s-%s-%s-%s-%s' "$boot" "$pid_space" "$1" "$2" "$pair"
}

# enter_run joins the run of the process $harness, started at $harness_started.
# It creates the run's folder if it does not exist.
enter_run() {
    run_of "$harness" "$harness_started" run_key
    place=$runs/run-$run_key
    if mkdir -- "$place" 2>/dev/null; then
        describe_run >"$place/run.txt"
        remove_ended_runs
    fi
    # exec keeps the process ID and start time, so remove_ended_runs keeps the
    # folder while this process is running.
    read_process $$
    printf '%s %s\n' $$ "$started" 2>/dev/null >"$place/pid-$role-$id" ||
        die "the folder of this run, $place, is gone or full"
}

describe_run() {
    local words
    read_words "$harness"
    printf 'config   %s\nproject  %s\nharness  %s: %s\n' "$conf_path" "$here" "$harness" "${words[*]}"
}

# ---- the harness that leads the run --------------------------------------------------------------------------------

# find_harness sets $harness and $harness_started to the harness that started this process:
# the nearest ancestor that is a script or a program. It skips subshells, which have the same
# command line as their script. A more distant ancestor takes precedence if it has running
# roles, because then the nearest one is its helper, for example to restart killed roles.
find_harness() {
    local pid=$$ child_session parent group session state started words kind key
    harness=''
    read_process $$ || return
    while ((parent > 0)); do
        child_session=$session
        ((session == pid)) && child_session=0 # a session leader may have left its parent's session
        pid=$parent
        read_process "$pid" || break
        # A parent in another session did not start this process: the original
        # parent has ended, and init or a similar process has adopted this one.
        ((child_session == 0 || child_session == session)) || break
        read_words "$pid"
        set_kind "$pid"
        [[ $kind == person ]] && break
        [[ $kind == carrier ]] && continue
        skip_subshells
        run_of "$pid" "$started" key
        if [[ -z $harness ]] || has_living_role "$runs/run-$key"; then
            harness=$pid harness_started=$started
        fi
    done
    [[ -n $harness ]]
}

# skip_subshells moves from $pid to the script that it is a subshell of: the last
# of the successive ancestors with the same command line.
skip_subshells() {
    local line="${words[*]}" child=$pid
    while ((parent > 0)); do
        read_words "$parent"
        [[ "${words[*]}" == "$line" ]] || break
        child=$parent
        read_process "$child" || break
    done
    pid=$child
    read_process "$pid"
}

# find_living_run finds a run of the same config file and project whose harness
# is still running. It is for roles that a person restarts from another terminal,
# and for roles whose parent has ended.
find_living_run() {
    local folder pid began
    harness=''
    for folder in "$runs/run-$boot-$pid_space-"*"-$pair"; do
        IFS=- read -r _ _ _ pid began _ <<<"${folder##*/}"
        is_alive "$pid" "$began" || continue
        [[ -z $harness ]] || ((began > harness_started)) || continue
        harness=$pid harness_started=$began
    done
    [[ -n $harness ]]
}

# find_harness_in_group is for the first role of a run if its parent has ended
# already. The processes that a script starts stay in its process group, even with
# `(./acceptor.sh 1 CONF &)`. The youngest script in the group is the harness.
find_harness_in_group() {
    local stat pid ours parent group session state started words kind
    harness=''
    read_process $$
    ours=$group
    for stat in /proc/[0-9]*/stat; do
        pid=${stat//[!0-9]/}
        { read_process "$pid" && ((group == ours && pid != $$)); } || continue
        read_words "$pid"
        set_kind "$pid"
        [[ $kind == script ]] || continue
        skip_subshells
        [[ -z $harness ]] || ((started > harness_started)) || continue
        harness=$pid harness_started=$started
    done
    [[ -n $harness ]]
}

# ---- process information from /proc --------------------------------------------------------------------------------

# read_process PID sets state, parent, group, session and started (in clock ticks
# since boot). It fails if the process has ended.
read_process() {
    local stat='' fields
    { read -r -d '' stat <"/proc/$1/stat"; } 2>/dev/null
    [[ -n $stat ]] || return 1
    # The second field is the name in parentheses, which can contain spaces and parentheses.
    read -r -a fields <<<"${stat##*) }"
    state=${fields[0]} parent=${fields[1]} group=${fields[2]} session=${fields[3]} started=${fields[19]}
}

# is_alive PID STARTED compares the start time as well, because process IDs are reused.
is_alive() {
    local parent group session state started
    read_process "$1" && [[ $started == "$2" && $state != [ZX] ]]
}

# read_words PID sets words to the command line, which is empty if the process has ended.
read_words() {
    words=()
    { mapfile -d '' -t words <"/proc/$1/cmdline"; } 2>/dev/null
}

# set_kind PID sets kind, the category of the process with the command line $words:
#
#   script   a shell that runs a script from a file, or from stdin if that is not a terminal
#   program  any other program: a harness written in Python, make, a test binary
#   carrier  a process between a harness and its roles: sh -c, timeout, a helper with the
#            arguments ROLE, ID and CONF
#   person   a process from which only a person or the system starts roles: an interactive
#            shell, sshd, init
#
# A command line can be megabytes long, and bash's glob patterns take quadratic time. So only
# the end of the name is used, and the whole line is searched with a regular expression.
set_kind() {
    local name=${words[0]-}
    ((${#name} > 512)) && name=${name: -512}
    name=${name##*/}
    kind=program
    case $name in
    '' | init | *systemd* | sshd* | login | cron | crond | tmux* | screen | SCREEN) kind=person ;;
    env | find | flock | ip | nice | nohup | parallel | script | setsid | stdbuf | strace | sudo | su | taskset | \
        time | timeout | unshare | xargs) kind=carrier ;;
    ?(-)@(bash|sh|dash|zsh|ksh|mksh|ash|fish)) set_shell_kind "$1" 1 ;;
    busybox) set_shell_kind "$1" 2 ;;
    esac
    [[ $kind == program && $1 == 1 ]] && kind=person
    # A process with the successive arguments `acceptor.sh 1 CONF`, or without
    # `.sh`, serves one role.
    [[ " ${words[*]} " =~ [/\ ](acceptor|proposer|learner|client)(\.sh)?" "[0-9]+" $conf " ]] && kind=carrier
    return 0
}

# set_shell_kind PID FIRST is like set_kind, for a shell whose options start at the word FIRST.
set_shell_kind() {
    local word i
    for ((i = $2; i < ${#words[@]}; i++)); do
        word=${words[i]}
        case $word in
        --) ((i + 1 < ${#words[@]})) && kind=script && return ;;
        --rcfile | --init-file | [-+]o | [-+]O) ((i++)) ;;
        --*) ;;
        -*c*) kind=carrier && return ;;
        -*i*) kind=person && return ;;
        [-+]*) ;;
        *) kind=script && return ;;
        esac
    done
    kind=script
    if [[ ${words[0]} == -* ]] || stdin_is_terminal "$1"; then
        kind=person
    fi
}

stdin_is_terminal() {
    [[ $(readlink "/proc/$1/fd/0" 2>/dev/null) == /dev/@(pts/*|tty*|console) ]]
}

# ---- runs that have ended ------------------------------------------------------------------------------------------

# remove_ended_runs removes the folders of runs that have ended: their harness
# and roles are not running, or the machine was rebooted. It renames each folder
# first, so that no process finds an incomplete one.
remove_ended_runs() {
    local folder trash=$runs/trash-$$
    for folder in "$runs/run-"*; do
        has_ended "$folder" || continue
        mkdir -p -- "$trash"
        mv -- "$folder" "$trash/" 2>/dev/null || continue
        # If a role joined the run between the check and the rename, restore the folder.
        has_living_role "$trash/${folder##*/}" && mv -- "$trash/${folder##*/}" "$folder"
    done
    local old=("$trash")
    for folder in "$runs"/trash-*; do
        [[ -d /proc/${folder##*-} ]] || old+=("$folder") # left by a process that was stopped
    done
    # Fork twice, so that the binary, which replaces this process, does not
    # inherit an unknown child.
    (cd / && exec rm -rf -- "${old[@]}" &) </dev/null >/dev/null 2>&1
}

has_ended() {
    local run_boot run_space pid began
    IFS=- read -r _ run_boot run_space pid began _ <<<"${1##*/}"
    [[ $run_boot == "$boot" ]] || return 0
    [[ $run_space == "$pid_space" ]] || return 1 # another container: process IDs are not valid here
    ! is_alive "$pid" "$began" && ! has_living_role "$1"
}

has_living_role() {
    local file pid began
    for file in "$1"/pid-*; do
        read -r pid began <"$file" || continue
        is_alive "$pid" "$began" && return
    done
    return 1
}

main "$@"
