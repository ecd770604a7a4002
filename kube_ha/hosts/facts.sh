# Print facts about this host as lines of `name value`. This script changes nothing.
# Arguments: the etcd device or "", an address that must be free or "", then the paths that kube-ha would use.
export LC_ALL=C
device=$1 free_address=$2
shift 2
echo
echo "hostname $(uname -n)"
echo "architecture $(uname -m)"
echo "kernel $(uname -r)"
echo "distribution $(sed -n 's/^ID\(_LIKE\)\?=//p' /etc/os-release 2>/dev/null | tr -d "\"'" | tr '\n' ' ')"
echo "machine_id $(cat /etc/machine-id 2>/dev/null)"
echo "owner $(cat /opt/kube-ha/owner 2>/dev/null)"
echo "time $(date +%s)"
echo "memory_kib $(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo)"
echo "nft_version $(nft --version 2>/dev/null | sed 's/^[^0-9]*\([0-9.]*\).*/\1/')"
echo "selinux $(cat /sys/fs/selinux/enforce 2>/dev/null)"
for program in bridge df gzip ip modprobe mount sha256sum ss sysctl tar useradd ${device:+blkid mkfs.ext4 wipefs}; do
  command -v "$program" >/dev/null || echo "missing_programs $program"
done
for folder in /opt /var/lib; do
  df -Pk "$folder" | { read -r _; read -r _ _ _ free _; echo "free_kib $folder $free"; }
done
ip -o -4 address show 2>/dev/null | while read -r _ interface _ address _; do
  echo "addresses $address"
  echo "interfaces ${address%/*} $interface"
done
if ip -o -4 route show table all 2>/dev/null | grep -q '^default '; then echo "has_default_route true"; fi
ip -o -4 route show 2>/dev/null | while read -r range _; do echo "routes $range"; done
ss -Hlntu 2>/dev/null | while read -r protocol _ _ _ socket _; do echo "used_ports $protocol/${socket##*:}"; done
if [ -n "$free_address" ] && ip -o route get "$free_address" 2>/dev/null | grep -qvE '^local | via '; then
  # A datagram makes the kernel send an ARP request, which even a machine with a firewall answers.
  ip neighbour flush to "$free_address"
  bash -c 'echo > "/dev/udp/$0/9"' "$free_address" 2>/dev/null && sleep 0.3
  ip -4 neighbour show to "$free_address" | sed -n 's/.* lladdr \([^ ]*\).*/address_holder \1/p'
fi
for path; do
  # A container runtime such as NVIDIA's may already have a drop-in file.
  case $path in /etc/containerd) ignored=conf.d ;; *) ignored=lost+found ;; esac
  # shellcheck disable=SC2010 # Only the presence of another name matters.
  if [ -f "$path" ] || ls -A "$path" 2>/dev/null | grep -qvx "$ignored"; then echo "used_paths $path"; fi
done
for folder in /opt/kube-ha /opt/cni; do
  [ -d "$folder" ] || folder=/opt
  point=$(df -P "$folder" 2>/dev/null | { read -r _; read -r _ _ _ _ _ point; echo "$point"; })
  # The last mount on a folder hides the earlier mounts.
  if grep -F " $point " /proc/self/mounts | tail -n 1 | grep -qE '[ ,]noexec[ ,]'; then echo "noexec_mounts $point"; fi
done
for module in overlay br_netfilter nf_conntrack nf_tables vxlan nfnetlink_queue nft_queue nft_compat xt_NFQUEUE; do
  # /sys/module lacks some modules that are built into the kernel.
  case $module in
    overlay) grep -qw overlay /proc/filesystems && continue ;;
    br_netfilter) [ -e /proc/sys/net/bridge/bridge-nf-call-iptables ] && continue ;;
    nf_conntrack) [ -e /proc/sys/net/netfilter/nf_conntrack_count ] && continue ;;
    *) [ -d "/sys/module/$module" ] && continue ;;
  esac
  if modprobe --showconfig 2>/dev/null | grep -qE "^install $module +(/usr)?(/bin/)?(false|true) *$"; then
    echo "disabled_modules $module"
  elif ! modprobe --dry-run --quiet "$module" 2>/dev/null; then
    # A container has no list of the built-in modules, and only the first three have another sign.
    case $module in
      overlay | br_netfilter | nf_conntrack) ;;
      *) systemd-detect-virt --quiet --container 2>/dev/null && continue ;;
    esac
    echo "missing_modules $module"
  fi
done
# kubeadm gives pods the name servers behind systemd-resolved.
resolver=/etc/resolv.conf
if systemctl is-active --quiet systemd-resolved 2>/dev/null; then resolver=/run/systemd/resolve/resolv.conf; fi
echo "resolver_file $resolver"
sed -n 's/^[[:space:]]*nameserver[[:space:]]\+\([^[:space:]#;]\+\).*/name_servers \1/p' "$resolver" 2>/dev/null
echo
if [ -d /run/systemd/system ]; then
  if systemctl is-active --quiet fapolicyd && ! grep -qsE '^permissive *= *1' /etc/fapolicyd/fapolicyd.conf &&
    ! grep -qs 'dir=/opt/kube-ha' /etc/fapolicyd/compiled.rules /etc/fapolicyd/fapolicyd.rules; then
    echo "fapolicyd_blocks true"
  fi
  echo "systemd true"
  echo "clock_synchronized $(timedatectl show --property=NTPSynchronized --value 2>/dev/null)"
  for unit in containerd crio docker k0scontroller k0sworker k3s k3s-agent kubelet rke2-agent rke2-server; do
    if [ "$(systemctl show --property=LoadState --value "$unit.service")" = loaded ]; then echo "rival_units $unit"; fi
  done
  if systemctl is-active --quiet cloud-final.service || ! systemctl list-jobs | grep -q cloud-final; then :; else
    echo "booting true"
  fi
fi
if [ -b "$device" ]; then
  if signatures=$(wipefs --no-act --noheadings --output TYPE,LABEL "$device" 2>&1); then
    echo "device_content $(echo $signatures)"
  else
    echo "device_content unreadable data"
  fi
fi
