#!/usr/bin/env bash
# Checks the files of the last run, prop* (sent values) and learn* (learned
# values): check_all.sh [FOLDER]
#
# Values can repeat; each line is counted. The exit code is 0 if all checks pass,
# 1 if one fails, and 2 without a run.
. "$(dirname -- "${BASH_SOURCE[0]}")/steps.sh"

export LC_ALL=C
out=${1:-$out}
sent=("$out"/prop+([0-9]))
learned=("$out"/learn+([0-9]))
((${#sent[@]} > 0 && ${#learned[@]} > 0)) || { echo "no run in $out: neither prop1 nor learn1" >&2; exit 2; }

work=$(mktemp -d) || exit 2
trap 'rm -rf -- "$work"' EXIT

# judge CLAIM FILE reports CLAIM as OK if FILE, which lists the violations, is
# empty, and as failed otherwise.
judge() {
    if [[ -s $2 ]]; then
        printf 'FAIL  %s:\n' "$1"
        head -n 5 -- "$2" | sed 's/^/      /'
        failures=$((failures + 1))
    else
        printf 'OK    %s\n' "$1"
    fi
}

for file in "${learned[@]:1}"; do
    cmp -- "${learned[0]}" "$file" 2>&1
done >"$work/different"
claim="all ${#learned[@]} learners printed the same values in the same order"
((${#learned[@]} > 1)) || claim="there is only one learner, so no orders can differ"
judge "$claim" "$work/different"

sort -- "${sent[@]}" >"$work/sent"
for file in "${learned[@]}"; do
    sort -- "$file" >"$work/learned"
    comm -13 "$work/sent" "$work/learned" | sed "s|\$| in ${file##*/}|" >>"$work/unknown"
    comm -23 "$work/sent" "$work/learned" | sed "s|\$| not in ${file##*/}|" >>"$work/missing"
done
judge "nothing was learned that no client sent" "$work/unknown"
count=$(wc -l <"$work/sent")
claim="all $count values that were sent were learned"
((count != 1)) || claim="the value that was sent was learned"
judge "$claim" "$work/missing"

# A restarted learner prints the list from the start, so its output must begin
# with that of the killed process.
killed=("$out"/learn*.killed*)
for file in "${killed[@]}"; do
    cmp -n "$(stat -c %s -- "$file")" -- "$file" "${file%.killed*}" 2>&1
done >"$work/changed"
((${#killed[@]} == 0)) || judge "a learner that was started again printed the same list again" "$work/changed"

leave
