# shellcheck shell=bash
# Prepares the machine for the tests. .ci/run sources this file.

tools="${XDG_CACHE_HOME:-$HOME/.cache}/galgo"
kubernetes="$tools/kubernetes-1.34"
s3_servers="$tools/seaweedfs-4"
export PATH="$kubernetes/bin:$PATH:$tools/promtool/usr/bin:$s3_servers/bin"

has() { type "$@" >/dev/null 2>&1; }
is_root() { [ "$(id -u)" = 0 ]; }

# Takes PROGRAM:PACKAGE pairs and installs only the missing programs. Docker, for example, has its own runc, and installing
# Debian's would remove it.
install_from_debian() {
	local pair missing=()
	for pair in "$@"; do
		has "${pair%:*}" || missing+=("${pair#*:}")
	done
	if [ ${#missing[@]} = 0 ] && has promtool; then return; fi
	apt-get update -qq || echo "== not all package lists could be updated"
	DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends --no-remove debian-archive-keyring "${missing[@]}" >/dev/null
	if ! has promtool; then # its package is only unpacked: installing it would start a server
		mkdir -p "$tools/promtool"
		(cd "$tools/promtool" && { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; } && dpkg -x ./*.deb .)
	fi
}

# Installs the programs that tests use.
install_tools() {
	if is_root && has apt-get; then
		install_from_debian ip:iproute2 curl:curl jq:jq openssl:openssl mkfs.ext4:e2fsprogs mkfs.xfs:xfsprogs mkfs.btrfs:btrfs-progs \
			runc:runc mmdebstrap:mmdebstrap skopeo:skopeo umoci:umoci qemu-aarch64-static:qemu-user-static \
			chromium:chromium chromium:fonts-inter chromium:fonts-jetbrains-mono
	fi
	if has micromamba && [ ! -e "$kubernetes/complete" ]; then
		rm -rf "$kubernetes"
		micromamba create -y -q -p "$kubernetes" -c conda-forge kubernetes-helm=4 kubernetes-client=1.34 kubernetes-server=1.34 etcd
		touch "$kubernetes/complete"
	fi
	if has micromamba && [ ! -e "$s3_servers/complete" ]; then
		rm -rf "$s3_servers"
		micromamba create -y -q -p "$s3_servers" -c conda-forge seaweedfs=4 rclone
		touch "$s3_servers/complete"
	fi
}

can_cut_links() { has ip && unshare --net true; }
can_mount_images() { is_root && has mkfs.xfs mkfs.btrfs && losetup --find && grep -w xfs /proc/filesystems && grep -w btrfs /proc/filesystems; }
can_limit_memory() { [ -w /sys/fs/cgroup/memory ] || { [ -w /sys/fs/cgroup ] && grep -w memory /sys/fs/cgroup/cgroup.subtree_control; }; }
can_run_containers() { is_root && has runc mmdebstrap && unshare --mount --net --pid --cgroup --fork true; }

# Takes a variable, a description of a feature, and a command that succeeds if the machine has the feature.
require() {
	if "${@:3}" >/dev/null 2>&1; then
		export "$1=required"
	else
		echo "== this machine cannot $2: those tests are skipped"
	fi
}

# Sets TEST_…=required for each feature of this machine. The tests of that feature then fail where they would skip.
require_features() {
	require TEST_NETWORK "cut links between nodes" can_cut_links
	require TEST_FILESYSTEMS "mount images of XFS and btrfs" can_mount_images
	require TEST_CGROUP "limit the memory of a server" can_limit_memory
	require TEST_PACKAGES "install the packages in containers" can_run_containers
	require TEST_KUBERNETES "check the Helm chart" has helm kubectl kube-apiserver etcd
	require TEST_S3 "start S3 servers" has weed rclone
	require TEST_PROMTOOL "run the alert rules" has promtool
	require TEST_PAGES "run the lines of the docs" has openssl curl jq
}
