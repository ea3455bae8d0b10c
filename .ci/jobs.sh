# shellcheck shell=bash
# Runs the steps of .ci/run, in the foreground or as background jobs. A job is a shell function. Its output goes to a file
# and is printed in one piece by finish.

logs=$(mktemp -d)
declare -A running=() interruptible=()

# Prints a command with the seconds since the start, and runs it.
step() {
	printf '\n== [%d s] %s\n' "$SECONDS" "$*"
	"$@"
}

# Starts a job that may complete even if the run fails. Killing a package manager would leave the machine half configured.
start_uninterruptible() {
	echo "== [$SECONDS s] $1 starts in the background"
	set -m # gives the job its own process group, which stop_jobs can signal
	{
		"$1"
		echo "== [$SECONDS s] $1 passed"
	} </dev/null >"$logs/$1" 2>&1 &
	set +m
	running[$1]=$!
}

# Starts a job that is killed if the run fails.
start() {
	start_uninterruptible "$1"
	interruptible[$1]=true
}

# Waits for a job and prints its output. Fails if the job failed.
finish() {
	local status=0
	printf '\n== [%d s] output of %s\n' "$SECONDS" "$1"
	wait "${running[$1]}" || status=$?
	unset "running[$1]"
	cat "$logs/$1"
	if [ $status != 0 ]; then echo "== $1 failed with status $status"; fi
	return $status
}

stop_jobs() {
	local job
	for job in "${!running[@]}"; do
		if ${interruptible[$job]:-false}; then kill -- "-${running[$job]}" 2>/dev/null || true; fi
	done
	wait 2>/dev/null
	rm -rf "$logs"
}
trap stop_jobs EXIT
