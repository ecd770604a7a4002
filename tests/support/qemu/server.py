"""The disk of a guest that looks like a new server: Debian 13, its stock kernel and sshd, and nothing of kube-ha."""

import subprocess

from tests.support.hosts import site

ADDRESS = "10.0.2.15"
"""The address to which QEMU forwards ports."""
PACKAGES = (*site.PACKAGES, "linux-image-amd64", "udev", "qemu-guest-agent")


def system():
    return site.system("trixie", PACKAGES)


def write(disk):
    subprocess.run(["mkfs.ext4", "-q", "-d", system(), disk, "20G"], check=True)


def set_up(guest, name, public_key):
    """Do what an installer does. Return the host's public key."""
    script = f"""
        hostnamectl set-hostname {name}
        printf '127.0.0.1 localhost\\n127.0.1.1 {name}\\n' > /etc/hosts
        printf '[Match]\\nName=e*\\n[Network]\\nAddress={ADDRESS}/24\\nGateway=10.0.2.2\\n' \\
          > /etc/systemd/network/e.network
        echo '/swap none swap sw' >> /etc/fstab
        systemctl enable --quiet --now systemd-networkd
        /usr/lib/systemd/systemd-networkd-wait-online --ipv4 --operational-state=routable
        mkdir /home/{site.USER}/.ssh
        echo '{public_key}' > /home/{site.USER}/.ssh/authorized_keys
        cat /etc/ssh/ssh_host_ed25519_key.pub
    """
    return guest.as_root(script).output.splitlines()[-1]
