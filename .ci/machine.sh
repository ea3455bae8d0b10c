# shellcheck shell=bash
# Prepares the machine for the checks. .ci/run sources this file.

# The directories of conda-forge's programs, and their packages.
declare -A from_conda=(
	[kubernetes-1.34]='kubernetes-helm=4 kubernetes-client=1.34 kubernetes-server=1.34 etcd'
	[seaweedfs-4]='seaweedfs=4 rclone'
	[linters-1]='actionlint=1.7.12 shellcheck=0.11.0'
)
export PATH="$cache/linters-1/bin:$cache/kubernetes-1.34/bin:$PATH:$cache/promtool/usr/bin:$cache/seaweedfs-4/bin:/usr/sbin"

# PROGRAM:PACKAGE. Only missing programs are installed. Docker, for example, has its own runc, and installing Debian's
# would remove it.
browser=${TEST_CHROMIUM:-chromium}
from_debian=(
	gcc:gcc gcc:libc6-dev ip:iproute2 curl:curl jq:jq openssl:openssl kcat:kcat
	mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs mkfs.btrfs:btrfs-progs
	runc:runc mmdebstrap:mmdebstrap skopeo:skopeo umoci:umoci qemu-aarch64-static:qemu-user-static
	"$browser:chromium" "$browser:fonts-inter" "$browser:fonts-jetbrains-mono"
	python3:python3 npm:npm javac:default-jdk-headless mvn:maven
)

has() { type "$@" >/dev/null 2>&1; }
is_root() { [ "$(id -u)" = 0 ]; }

install_from_debian() {
	local pair missing=()
	for pair in "${from_debian[@]}"; do
		has "${pair%:*}" || missing+=("${pair#*:}")
	done
	python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv)
	if [ ${#missing[@]} = 0 ] && has promtool; then return; fi
	apt-get update -qq || echo "== not all package lists could be updated"
	DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends --no-remove debian-archive-keyring "${missing[@]}" >/dev/null
	if ! has promtool; then # its package is only unpacked: installing it would start a server
		mkdir -p "$cache/promtool"
		(cd "$cache/promtool" && { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; } && dpkg -x ./*.deb .)
	fi
}

install_from_conda() {
	local dir packages
	for dir in "${!from_conda[@]}"; do
		if [ -e "$cache/$dir/complete" ]; then continue; fi
		read -ra packages <<<"${from_conda[$dir]}"
		rm -rf "${cache:?}/$dir"
		micromamba create -y -q -p "$cache/$dir" -c conda-forge "${packages[@]}"
		touch "$cache/$dir/complete"
	done
}

needed_programs() {
	local check
	for check in "${checks[@]}"; do
		echo "${needs_only[$check]-${from_debian[*]%:*} promtool helm kubectl kube-apiserver etcd weed rclone}"
		if $all && [ "$check" = iggy-clients ]; then echo cargo; fi
	done | tr ' ' '\n' | sort -u
}

require_programs() {
	local program missing=()
	for program in go $(needed_programs); do has "$program" || missing+=("$program"); done
	if [ ${#missing[@]} != 0 ]; then
		echo "The checks need ${missing[*]}. Put them on the PATH, or run this as root on Debian with micromamba, which installs them." >&2
		return 1
	fi
	export TEST_KUBERNETES=required TEST_S3=required TEST_PROMTOOL=required TEST_PAGES=required
}

can_cut_links() { unshare --net true; }
can_mount_images() { is_root && losetup --find && knows_filesystem xfs && knows_filesystem btrfs; }
knows_filesystem() { grep -w "$1" /proc/filesystems || modprobe --dry-run "$1"; }
can_limit_memory() { [ -w /sys/fs/cgroup/memory ] || { [ -w /sys/fs/cgroup ] && grep -w memory /sys/fs/cgroup/cgroup.subtree_control; }; }
can_run_containers() { is_root && unshare --mount --net --pid --cgroup --fork true; }

# What the kernel or the user's rights do not allow, and no installation can provide.
lacking=()

# Takes the name of a feature, its description, and a command that succeeds if the machine has it. With TEST_NAME=required,
# tests fail where they would skip, or do with less.
probe() {
	if "$3" >/dev/null 2>&1; then
		export "TEST_${1^^}=required"
	else
		lacking+=("$1")
		notes+=("Skipped: the tests that $2, which needs root and a kernel that allows it.")
	fi
}

prepare_machine() {
	if $all && ! has cargo; then from_conda[rust-1]=rust=1 PATH+=:$cache/rust-1/bin; fi
	if is_root && has apt-get; then install_from_debian; fi
	if has micromamba; then install_from_conda; fi
	require_programs
	probe network "cut links between nodes" can_cut_links
	probe filesystems "mount images of XFS and btrfs" can_mount_images
	probe cgroup "limit the memory of a server" can_limit_memory
	probe packages "run containers" can_run_containers
	if $all && [ ${#lacking[@]} != 0 ]; then
		echo "--all must run the tests that the summary lists as skipped, so it cannot pass on this machine." >&2
		return 1
	fi
	local condition
	for condition in always "${lacking[@]/#/no-}"; do sed -n "s/^$condition  *//p" .ci/skips.txt; done >"$TEST_SKIPS"
	go mod download
	go mod verify
	go mod download -modfile=tools/go.mod
}
