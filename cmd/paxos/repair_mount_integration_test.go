//go:build integration

package main

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

// mountFunctions begins each script. $D is a data folder, and $V another volume.
const mountFunctions = `set -eu
P=$1 D=$2 FILE=$3 NODE=$4 V=$PWD/volume
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
mkdir "$V" && mount -t tmpfs volume "$V"
found() { "$P" repair new-cluster "$D" --node "$NODE" --cluster-name second --yes --i-accept-data-loss "$@"; }
rebuild() { "$P" repair rebuild "$D" --cluster "$FILE" --yes "$@"; }
mounted() { cp -a "$D/$1" "$V" && mount --bind "$V/$1" "$D/$1"; }
linked() { mv "$D/$1" "$V" && ln -s "$V/$1" "$D/$1"; }
parts() { ls -dL "$D"/{checkpoint.db,log,identity,before-*} 2>&1 || true; }
# refused CODE COMMAND...: the command exits with CODE, gives the reason $WHY, and moves nothing.
WHY='cannot be moved aside'
refused() {
	local code=0 before=$(parts)
	"${@:2}" 2>refusal || code=$?
	cat refusal >&2
	grep -q "$WHY" refusal && [ $code = "$1" ] && [ "$(parts)" = "$before" ] || exit 1
}
# follow N runs the Nth command of the last refusal.
follow() { eval "$(grep -oE '\((cd|chattr) [^)]*\)' refusal | sed -n "$1p")"; }
# interrupt leaves the folder as release 0.7 did at a log that it could not rename.
interrupt() {
	cp -aL "$D" other && D=other found
	mkdir -p "$D/repair/store" "$D/before-1"
	mv other/{checkpoint.db,log,identity} "$D/repair/store"
	echo '{"before":"before-1"}' >"$D/repair/plan"
	mv "$D/checkpoint.db" "$D/before-1"
}
# finish exits with 1, because it does nothing else.
finish() { found 2>&1 | grep 'finished an earlier repair'; }
# cover mounts a file system at the data folder until the script ends, and then keeps its files.
cover() {
	mv "$D" lower && mkdir "$D"
	mount "$@" "$D"
	trap 'cp -a "$D" merged && umount "$D" && mv -T merged "$D"' EXIT
}
overlay() { mkdir "$V"/{upper,work}; cover -t overlay overlay -o lowerdir=lower,upperdir=volume/upper,workdir=volume/work,redirect_dir=off; }
# tight is an overlay with space for a new store, but not for a copy of the old one.
tight() { head -c 64M /dev/zero >"$D/log/filler"; overlay; mount -o remount,size=60m "$V"; WHY='no space for a new store'; }
enlarge() { mount -o remount,size=1g "$V"; }
in_memory() { cover -t tmpfs store; cp -aT lower "$D"; }
`

// withMounts stops server i, and runs a script on its store in a mount namespace of its own.
func (s serving) withMounts(i int, script string) {
	s.t.Helper()
	ok(s.t, s.Process(i).Stop())
	p := commandTo(s.t, s.t.TempDir(), os.DevNull, "unshare", "--mount", "--", "bash", "-Ec", mountFunctions+script, "bash", os.Args[0], s.DataDir(i), s.File(), s.Address(i))
	if code := p.wait(); code != 0 {
		s.t.Fatalf("the script has exited with %d:\n%s", code, p.stderr())
	}
}

func TestARepairSucceedsOrRefusesWithARemedyThatWorks(t *testing.T) {
	needs.Namespaces(t, "unshare", "mount", "chattr")
	const refusedOnce = `; refused 3 found --dry-run; refused 3 found; follow 1; found`
	for name, script := range map[string]string{
		"a mounted log":                `mounted log` + refusedOnce,
		"a log mounted on itself":      `mount --bind "$D/log" "$D/log"` + refusedOnce,
		"a mounted database":           `mounted checkpoint.db` + refusedOnce,
		"a mounted identity":           `mounted identity` + refusedOnce,
		"a mounted folder repair":      `mkdir "$D/repair"; mounted repair` + refusedOnce,
		"a linked log":                 `linked log` + refusedOnce,
		"a linked database":            `linked checkpoint.db` + refusedOnce,
		"an immutable identity":        `in_memory; chattr +i "$D/identity"` + refusedOnce,
		"an append-only data folder":   `in_memory; chattr +a "$D"` + refusedOnce,
		"a partial copy of the log":    `mounted log; mkdir "$D/log.copy"` + refusedOnce,
		"an overlay":                   `overlay; found`,
		"a tight overlay":              `tight; refused 1 found; enlarge; found`,
		"interrupted on an overlay":    `overlay; interrupt; finish`,
		"interrupted at a mount":       `mounted log; interrupt; refused 3 found --dry-run; follow 1; finish`,
		"the log moves out afterwards": `found; NEW=$D-volume; cd "$D"; mkdir "$NEW" && cp -aT log "$NEW" && sync -f "$NEW" && rm -r log && ln -s "$NEW" log`,
	} {
		t.Run(name, func(t *testing.T) {
			s := serveProcesses(t, servers.Options{Count: 2})
			s.paxos("append", s.File(), "7")
			ok(t, s.Process(2).Stop())
			s.withMounts(1, script)
			ok(t, s.Start(1, "--cluster-name", "second"))
			s.says("7\n", "list", s.File())
			if kept, _ := filepath.Glob(filepath.Join(s.DataDir(1), "before-*", "log", "*.wal")); len(kept) == 0 {
				t.Error("the old log is not kept")
			}
		})
	}
}

func TestARebuildAtAMountedLogIsRefusedBeforeTheMembersChange(t *testing.T) {
	needs.Namespaces(t, "unshare", "mount")
	s := serveProcesses(t, servers.Options{Count: 3})
	s.paxos("append", s.File(), "7")
	s.withMounts(2, `mount -t tmpfs empty "$D/log"
		refused 3 rebuild
		refused 5 "$P" server --cluster "$FILE" --node "$NODE" --data-dir "$D" --auto-rebuild --reserve 0
		follow 2`)
	s.settled(s.File(), 1, 2, 3)
	ok(t, s.Start(2, "--auto-rebuild"))
	s.settled(s.File(), 1, 3, 4)
}

func TestARebuildOnATightOverlayIsRefusedBeforeTheMembersChange(t *testing.T) {
	needs.Namespaces(t, "unshare", "mount")
	s := serveProcesses(t, servers.Options{Count: 3})
	s.paxos("append", s.File(), "7")
	s.withMounts(2, `echo garbled >"$D/checkpoint.db"; tight
		refused 1 rebuild --dry-run
		refused 5 "$P" server --cluster "$FILE" --node "$NODE" --data-dir "$D" --auto-rebuild --reserve 40MiB
		enlarge; rebuild`)
	ok(t, s.Start(2))
	s.settled(s.File(), 1, 3, 4)
}
