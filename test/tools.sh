# shellcheck shell=bash
# Defines the tools that each test target needs, and adds those that "make test-tools" installs to PATH.

tool_cache=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast-test
moto_dir=$tool_cache/moto-5.2.7 # emulates Amazon EC2 for the EBS tests
minio_dir=$tool_cache/minio
kubernetes_dir=/var/cache/holdfast-test/kubernetes # the API server runs unprivileged and cannot read root's home
export PATH=$PATH:/usr/sbin:/sbin:$kubernetes_dir/bin:$kubernetes_dir-clients/bin:$moto_dir/bin:$minio_dir/bin

full_stages=(race servers browser sim lint kubernetes docs torture)
release_suites=(docs-test sim torture upgrade-test system-test lab k8s-test k8s-lab bench)

# needs TARGET... prints the prerequisites of make targets, apart from Go. A tool is COMMAND=PACKAGE or FILE=PACKAGE;
# the package is Debian's unless it has a prefix. Other words are conditions that prerequisites.sh checks.
needs() {
	local target
	local race_detector='gcc=gcc /usr/include/stdlib.h=libc6-dev'
	local file_systems='losetup=mount mkfs.ext4=e2fsprogs mkfs.xfs=xfsprogs'
	local databases='pg_createcluster=postgresql mariadbd=mariadb-server etcd=etcd-server kube-apiserver=conda:kubernetes-server'
	for target; do
		case $target in
		go | test | test-lint | test-sim | test-docs | sim | docs-test) ;; # Go is enough
		test-full) needs "${full_stages[@]/#/test-}" ;;
		release-check) needs "${release_suites[@]}" ;;
		test-race)
			echo root "$race_detector $file_systems" mkfs.btrfs=btrfs-progs drbdadm=drbd-utils lvm=lvm2 zstd=zstd \
				thin_check=thin-provisioning-tools promtool=prometheus systemd-analyze=systemd moto_server=pypi:moto \
				slapd=slapd
			;;
		test-servers)
			echo root "$race_detector $file_systems $databases" minio=conda:minio-server ip=iproute2 zstd=zstd \
				amtool=prometheus-alertmanager aiosmtpd=python3-aiosmtpd clevis=clevis /usr/libexec/tangd=tang
			;;
		test-browser) echo root "$race_detector" chromium=chromium npm=npm ;;
		test-kubernetes)
			echo root "$file_systems" promtool=prometheus etcd=etcd-server kube-apiserver=conda:kubernetes-server \
				"$kubernetes_dir-clients/bin/helm=conda:kubernetes-helm"
			;;
		torture | test-torture) echo root "$file_systems" etcd=etcd-server fio=fio promtool=prometheus ;;
		bench) echo root "$file_systems $databases" restic=restic zstd=zstd ;;
		upgrade-test) echo older-version ;;
		system-test) echo root systemd-nspawn=systemd-container mmdebstrap=mmdebstrap ip=iproute2 ;;
		lab-shell)
			echo root drbd-utils qemu-system-x86_64=qemu-system-x86 qemu-img=qemu-utils mmdebstrap=mmdebstrap \
				mke2fs=e2fsprogs ip=iproute2
			;;
		lab | lab-smoke) needs lab-shell && echo drbd-modules ;;
		k8s-test)
			echo root kubernetes "$file_systems" mmdebstrap=mmdebstrap etcd=etcd-server containerd=containerd runc=runc \
				nft=nftables ganesha.nfsd=nfs-ganesha '/usr/lib/*/ganesha/libfsalvfs.so=nfs-ganesha-vfs' nfs-cat=libnfs-utils \
				/usr/lib/cni/bridge=containernetworking-plugins curl=curl socat=socat ip=iproute2 openssl=openssl \
				docker-registry=docker-registry python3=python3 jq=jq busybox=busybox-static zstd=zstd
			;;
		k8s-lab) needs k8s-test lab ;;
		*)
			echo "'$target' is not a test target; use test-full, release-check, or another test target of 'make help'" >&2
			return 2
			;;
		esac
	done
}

# have COMMAND|FILE reports whether a tool is installed. FILE can be a pattern.
have() {
	case $1 in
	/*) compgen -G "$1" >/dev/null ;;
	*) command -v "$1" >/dev/null ;;
	esac
}

# missing_packages TARGET... prints one line for each package that the targets need and that is not installed.
missing_packages() {
	local tool package
	needs "$@" | tr ' ' '\n' | while IFS='=' read -r tool package; do
		if [ -n "$package" ] && ! have "$tool"; then echo "$package"; fi
	done | sort -u
}
