# shellcheck shell=bash
# Gives the machine what the chosen parts need. .ci/run sources this file.

# For each program from conda-forge, its directory in the cache, and for each directory its packages. These take the place
# of the machine's own programs, because the versions matter.
declare -A conda_directory=(
	[shellcheck]=linters-1 [actionlint]=linters-1 [helm]=helm-4 [weed]=seaweedfs-4 [rclone]=rclone-1
	[kubectl]=kubernetes-1.34 [kube-apiserver]=kubernetes-1.34 [etcd]=kubernetes-1.34 [ruff]=python-linters-1 [mypy]=python-linters-1
	[python3.13]=python-3.13
)
declare -A conda_packages=(
	[linters-1]='actionlint=1.7.12 shellcheck=0.11.0'
	[python-linters-1]='ruff=0.16.9 mypy=2.3.0 pytest=9.1.1'
	[helm-4]=kubernetes-helm=4
	[kubernetes-1.34]='kubernetes-client=1.34 kubernetes-server=1.34 etcd'
	[seaweedfs-4]=seaweedfs=4
	[rclone-1]=rclone=1
	[rust-1]=rust=1
	[python-3.13]=python=3.13
)
PATH=$cache/python-3.13/alone:$cache/linters-1/bin:$cache/helm-4/bin:$cache/kubernetes-1.34/bin:$PATH
PATH+=:$cache/promtool/usr/bin:$cache/rclone-1/bin:$cache/seaweedfs-4/bin:$cache/rust-1/bin:/usr/sbin
PATH+=:$cache/python-linters-1/bin # Last, because it has a Python too, which must not replace that of the machine.

# Debian's packages for each program. Only missing programs are installed. Docker, for example, has its own runc, and
# installing Debian's would remove it.
declare -A debian_packages=(
	[gcc]='gcc libc6-dev' [ip]=iproute2 [curl]=curl [jq]=jq [openssl]=openssl [kcat]=kcat [valgrind]=valgrind
	[mkfs.ext4]=e2fsprogs [mkfs.xfs]=xfsprogs [mkfs.btrfs]=btrfs-progs
	[runc]=runc [mmdebstrap]='mmdebstrap debian-archive-keyring' [skopeo]=skopeo [umoci]=umoci [qemu-aarch64-static]=qemu-user-static
	[chromium]='chromium fonts-inter fonts-jetbrains-mono'
)

# What the kernel or the user's rights must allow, and no installation can provide. The function allows_NAME tries it.
declare -A features=(
	[network]='cut links between nodes'
	[filesystems]='mount images of XFS and btrfs'
	[cgroup]='limit the memory of a server'
	[packages]='run containers'
)
allows_network() { unshare --net true; }
allows_filesystems() { is_root && losetup --find && knows_filesystem xfs && knows_filesystem btrfs; }
knows_filesystem() { grep -w "$1" /proc/filesystems || modprobe --dry-run "$1"; }
allows_cgroup() { [ -w /sys/fs/cgroup/memory ] || { [ -w /sys/fs/cgroup ] && grep -w memory /sys/fs/cgroup/cgroup.subtree_control; }; }
allows_packages() { is_root && unshare --mount --net --pid --cgroup --fork true; }

is_root() { [ "$(id -u)" = 0 ]; }

has() {
	case $1 in
	python3.15) python3 -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 15))' ;;
	node26) type npm && node -e 'process.exit(+(parseInt(process.versions.node) < 26))' ;;
	java25) javac --release 25 --version ;;
	chromium) type "${TEST_CHROMIUM:-chromium}" ;;
	*) type "$1" ;;
	esac >/dev/null 2>&1
}

# Prints those of its arguments that the machine lacks.
missing() {
	local program
	for program; do has "$program" || echo "$program"; done
}

install_from_debian() {
	local program packages=() wants_promtool=false
	for program in $(missing "$@"); do
		read -ra packages <<<"${packages[*]} ${debian_packages[$program]:-}"
		if [ "$program" = promtool ]; then wants_promtool=true; fi
	done
	if [ ${#packages[@]} = 0 ] && ! $wants_promtool; then return; fi
	apt-get update -qq || echo "== not all package lists could be updated"
	DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends --no-remove "${packages[@]}" >/dev/null
	if $wants_promtool; then # its package is only unpacked: installing it would start a server
		mkdir -p "$cache/promtool"
		(cd "$cache/promtool" && { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; } && dpkg -x ./*.deb .)
	fi
}

install_from_conda() {
	local program dir packages
	has cargo || conda_directory[cargo]=rust-1 # Any recent Rust will do.
	for program; do
		dir=${conda_directory[$program]:-}
		if [ -z "$dir" ] || { [ -e "$cache/$dir/complete" ] && has "$program"; }; then continue; fi
		read -ra packages <<<"${conda_packages[$dir]}"
		rm -rf "${cache:?}/$dir"
		micromamba create -y -q -p "$cache/$dir" -c conda-forge "${packages[@]}"
		if [ "$program" = python3.13 ]; then # Only Iggy's SDK needs it, so its python3 stays off the PATH.
			mkdir "$cache/$dir/alone"
			ln -s ../bin/python3.13 "$cache/$dir/alone"
		fi
		touch "$cache/$dir/complete"
	done
}

provide_programs() {
	local absent
	if is_root && has apt-get; then install_from_debian "$@"; fi
	if has micromamba; then install_from_conda "$@"; fi
	absent=$(missing go "$@")
	if [ -n "$absent" ]; then
		echo "These parts need ${absent//$'\n'/ }. Put them on the PATH. As root on Debian with micromamba, this installs all but Go, Python 3.15, Node, Java and Maven." >&2
		return 1
	fi
	export TEST_KUBERNETES=required TEST_S3=required TEST_PROMTOOL=required TEST_PAGES=required
}

allow_skips() { sed -n "s/^$1  *//p" .ci/skips.txt >>"$TEST_SKIPS"; }

# With TEST_NAME=required, tests fail where they would skip, or do with less.
probe() {
	if "allows_$1" >/dev/null 2>&1; then
		export "TEST_${1^^}=required"
	elif $all; then
		echo "--all must ${features[$1]}, which needs root and a kernel that allows it." >&2
		return 1
	else
		allow_skips "no-$1"
		notes+=("Skipped: the tests that ${features[$1]}, which needs root and a kernel that allows it.")
	fi
}

prepare_machine() {
	local part need programs=()
	allow_skips always
	for need in $(for part in "${parts[@]}"; do echo "${needs[${part%%/*}]:-}"; done | tr ' ' '\n' | sort -u); do
		if [ -n "${features[$need]:-}" ]; then probe "$need"; else programs+=("$need"); fi
	done
	provide_programs "${programs[@]}"
	go mod download
}
