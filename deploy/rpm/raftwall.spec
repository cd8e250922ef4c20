# format.sh prepares the files in the top directory and defines the package_* macros.
%bcond_with system_node

# The binaries are shipped as their authors built them, and are private to this package.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _buildhost reproducible

Name: raftwall
Version: %{package_version}
Release: %{package_release}
Summary: Connection tracking of Linux firewalls, replicated by Raft
Group: System/Daemons
Packager: raftwall maintainers <maintainers@raftwall.example>
License: Apache-2.0 AND MIT AND BSD-3-Clause AND ISC AND BlueOak-1.0.0
AutoProv: no
Requires: nftables, openssl, procps, systemd
%if %{with system_node}
Requires: nodejs(engine) >= 20.19
%endif
Requires(post): systemd
Requires(post): (policycoreutils if selinux-policy-base)
OrderWithRequires: selinux-policy-base
Recommends: conntrack-tools, kmod
# dnf would remove a recommended package together with this one.
Suggests: keepalived, nftables

%description
raftwall replicates the connection-tracking table of a firewall cluster with
Raft, and keeps it in the kernel of every standby. When the active firewall
fails, established connections continue through another one. It replaces
conntrackd, supports more than two nodes, and works with keepalived.

%install
mkdir -p %{buildroot}
cp -al %{_topdir}/usr %{buildroot}
hardlink --quiet %{buildroot}/usr/lib/raftwall/node_modules

%post
systemd-sysusers raftwall.conf
# Also while SELinux is disabled, since it may be enabled later. `raftwall doctor` reports a failure.
if [ -e /etc/selinux/config ] && command -v semodule >/dev/null; then
  semodule -X 200 -i /usr/share/selinux/packages/raftwall.cil || :
  restorecon -R -i /var/lib/raftwall/keepalived || :
fi
# The FIFO must exist and belong to the daemon before keepalived starts.
systemd-tmpfiles --create raftwall.conf
# These fail in a container, where the host owns the kernel settings.
modprobe -q nf_conntrack_netlink 2>/dev/null || :

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl disable --now raftwalld.service || :
  systemctl stop raftwall-shutdown.service raftwall-boot.service raftwall-rules.service || :
fi

%postun
if [ "$1" = 0 ] && [ -e /etc/selinux/config ] && command -v semodule >/dev/null; then
  semodule -X 200 -r raftwall || :
  restorecon -R -i /var/lib/raftwall/keepalived || :
fi

%posttrans
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
  systemctl try-restart raftwalld.service || :
fi

%files
/usr/bin/raftwall
/usr/sbin/raftwalld
/usr/lib/raftwall
/usr/lib/modules-load.d/raftwall.conf
/usr/lib/systemd/system/raftwall-boot.service
/usr/lib/systemd/system/raftwall-rules.service
/usr/lib/systemd/system/raftwall-shutdown.service
/usr/lib/systemd/system/raftwalld.service
/usr/lib/systemd/system/sysinit.target.wants/raftwall-rules.service
/usr/lib/sysusers.d/raftwall.conf
/usr/lib/tmpfiles.d/raftwall.conf
/usr/share/bash-completion/completions/raftwall
/usr/share/fish/vendor_completions.d/raftwall.fish
/usr/share/selinux/packages/raftwall.cil
/usr/share/zsh/site-functions/_raftwall
%doc /usr/share/doc/raftwall
%doc /usr/share/man/man8/*

%changelog
* %{package_date} raftwall maintainers <maintainers@raftwall.example> - %{package_version}-%{package_release}
- See changelog.gz.
