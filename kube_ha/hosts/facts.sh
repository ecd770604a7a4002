# Print facts about this host as lines of `name value`. This script changes nothing.
# Arguments: the etcd device or "", then the paths that kube-ha would use.
export LC_ALL=C
device=$1
shift
echo
echo "hostname $(uname -n)"
echo "architecture $(uname -m)"
echo "kernel $(uname -r)"
echo "machine_id $(cat /etc/machine-id 2>/dev/null)"
echo "owner $(cat /opt/kube-ha/owner 2>/dev/null)"
echo "time $(date +%s)"
echo "memory_kib $(sed -n 's/^MemTotal: *\([0-9]*\).*/\1/p' /proc/meminfo)"
echo "selinux $(cat /sys/fs/selinux/enforce 2>/dev/null)"
for program in bridge df gzip ip modprobe mount sha256sum ss sysctl tar useradd ${device:+blkid mkfs.ext4 wipefs}; do
  command -v "$program" >/dev/null || echo "missing_programs $program"
done
for folder in /opt /var/lib; do
  df -Pk "$folder" | { read -r _; read -r _ _ _ free _; echo "free_kib $folder $free"; }
done
ip -o -4 address show 2>/dev/null | while read -r _ _ _ address _; do echo "addresses $address"; done
ip -o -4 route show 2>/dev/null | while read -r range _; do echo "routes $range"; done
ss -Hlntu 2>/dev/null | while read -r protocol _ _ _ socket _; do echo "used_ports $protocol/${socket##*:}"; done
for path; do
  if [ -f "$path" ] || ls -A "$path" 2>/dev/null | grep -qvx 'lost+found'; then echo "used_paths $path"; fi
done
if [ -d /run/systemd/system ]; then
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
