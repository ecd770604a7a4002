#!/bin/sh
# Remove kube-ha from this host, with all data of the cluster. It is safe to run this script again if it is interrupted.
{
  PATH=/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  cd /etc/systemd/system || exit 1
  before=$(cat /opt/kube-ha/before) || exit 1
  recorded() { echo "$before" | sed -n "s/^$1 //p"; }
  label=kha-$(cut -c 1-12 /opt/kube-ha/owner)
  virtual=$(sed -n 's|^ *\([0-9.]*\)/[0-9]* dev .*|\1|p' /etc/kube-ha/address.conf 2>/dev/null)

  # First stop the units that start other units.
  for unit in kube-ha-switch.service kube-ha-agent.service kube-ha-register.service kube-ha-join.service \
    kube-ha-configure.service kubelet.service containerd.service kube-ha-*.service; do
    systemctl stop "$unit" 2>/dev/null
    systemctl disable --quiet "$unit" 2>/dev/null
    systemctl reset-failed "$unit" 2>/dev/null
  done
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    processes=$(grep -lE '/kubepods|/containerd\.service' /proc/[0-9]*/cgroup 2>/dev/null | cut -d / -f 3)
    [ -n "$processes" ] || break
    kill -KILL $processes 2>/dev/null
    sleep 0.5
  done
  systemctl stop kubepods.slice 2>/dev/null

  # Unmount the pods' volumes, so that nothing below deletes data on a network file system.
  mounts() { cut -d ' ' -f 2 /proc/self/mounts | grep -E '^(/var/lib/kubelet/|/run/containerd/|/run/netns/cni-)'; }
  mounts | sort -r | while read -r point; do umount --lazy "$(printf %b "$point")"; done
  if mounts >&2; then echo "cannot unmount the file systems above. Unmount them, then try again" >&2; exit 1; fi
  rm -rf /run/netns/cni-* /run/containerd /run/kube-ha /run/kube-ha-* /run/nri
  recorded mounted | grep -qx /var/lib/etcd || umount /var/lib/etcd 2>/dev/null
  if device=$(blkid --label "$label" 2>/dev/null); then wipefs --all --quiet "$device"; fi

  ip link delete cni0 2>/dev/null
  ip link delete kube-ha0 2>/dev/null
  for address in $virtual; do
    ip -o -4 address show to "$address" | while read -r _ interface _ own _; do ip address delete "$own" dev "$interface"; done
  done
  nft list tables 2>/dev/null | while read -r _ family table; do
    case $table in kube-ha* | kube-proxy | kube-network-policies | cni_hostport) nft delete table "$family" "$table" ;; esac
  done
  for tool in iptables ip6tables; do
    if rules=$("$tool-save" 2>/dev/null) && echo "$rules" | grep -qE 'KUBE-|CNI-'; then
      echo "$rules" | grep -vE 'KUBE-|CNI-' | "$tool-restore"
    fi
  done
  for script in /opt/kube-ha/remove-rules-*; do
    PATH=${PATH#*:} sh "$script" </dev/null >/dev/null 2>&1
  done
  recorded sysctl | while read -r setting; do
    [ "$(sysctl -n "${setting%=*}")" = "${setting#*=}" ] || sysctl -q -w "$setting"
  done

  rm -rf kube-ha-* kubelet.service containerd.service containerd.service.requires multi-user.target.wants/kube-ha-*
  rm -f /usr/local/sbin/kube-ha-* /etc/sysctl.d/90-kube-ha.conf /etc/ssl/certs/kube-ha.pem
  rm -f /etc/containerd/conf.d/50-kube-ha.toml
  for path in $(recorded absent); do rmdir "$path" 2>/dev/null; done
  systemctl daemon-reload
  for user in $(recorded user); do userdel "$user" 2>/dev/null; done
  remove() {
    if recorded kept | grep -qx "$1"; then
      find "$1/" -xdev -mindepth 1 -depth ! -name lost+found ! -path '/etc/containerd/conf.d*' -delete
    else
      rm -rf --one-file-system "$1"
    fi
  }
  for path in $(recorded kept) $(recorded created); do
    [ "$path" = /opt/kube-ha ] || remove "$path" || exit 1
  done
  remove /opt/kube-ha
  exit
}
