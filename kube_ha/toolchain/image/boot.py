"""Boot configuration of local machines, reduced so that the agent starts within half a second.

On two cores, the time from starting systemd-nspawn to the first user data command is 3.1 s with Debian's defaults and
0.5 s with this configuration. Most of the gain comes from running cloud-init as one Python process instead of four.
"""

from typing import Final

MASKED: Final = "/dev/null"
"""Link target that masks a systemd unit."""

CLOUD_INIT: Final = "cloud-init-all-stages.service"

MASKED_UNITS: Final = (
    # All four cloud-init stages run in one process instead.
    "cloud-config.service",
    "cloud-final.service",
    "cloud-init-hotplugd.socket",
    "cloud-init-local.service",
    "cloud-init.service",
    # The local cloud sets addresses, routes and host names before the machine boots.
    "systemd-networkd.service",
    "systemd-networkd.socket",
    "systemd-networkd-wait-online.service",
    # The kernel belongs to the host.
    "dev-hugepages.mount",
    "modprobe@.service",
    "sys-fs-fuse-connections.mount",
    "sys-kernel-debug.mount",
    "sys-kernel-tracing.mount",
    "systemd-modules-load.service",
    "systemd-pstore.service",
    # There are no interactive logins.
    "getty.target",
    "systemd-ask-password-console.path",
    "systemd-ask-password-wall.path",
    "systemd-initctl.socket",
    "systemd-logind.service",
    "systemd-update-utmp-runlevel.service",
    "systemd-update-utmp.service",
    "systemd-user-sessions.service",
    # This runs once, when the image is built.
    "systemd-sysusers.service",
    # The journal is kept in memory, because a machine's disk is deleted with the machine anyway.
    "systemd-journal-flush.service",
    "systemd-tmpfiles-clean.timer",
)

MASKED_GENERATORS: Final = (
    "cloud-init-generator",
    "systemd-cryptsetup-generator",
    "systemd-fstab-generator",
    "systemd-getty-generator",
    "systemd-gpt-auto-generator",
    "systemd-hibernate-resume-generator",
    "systemd-integritysetup-generator",
    "systemd-rc-local-generator",
    "systemd-system-update-generator",
    "systemd-sysv-generator",
    "systemd-veritysetup-generator",
)

PRESET: Final = f"""\
# Services of packages (haproxy, keepalived, apt's timers) do not start by themselves: the agent starts what it needs.
enable {CLOUD_INIT}
disable *
"""

# Enable only the modules that the user data needs: write_files, and runcmd (run by scripts-user). This replaces
# Debian's configuration. Keep it short, because cloud-init parses it 15 times per boot. Warnings go to the console.
CLOUD_CONFIG: Final = """\
datasource_list: [NoCloud]
datasource: {NoCloud: {fs_label: null}}
network: {config: disabled}
preserve_hostname: true
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
system_info: {distro: debian}
log_cfgs:
- |
  [loggers]
  keys=root,cloudinit
  [handlers]
  keys=console,file
  [formatters]
  keys=line
  [logger_root]
  level=DEBUG
  handlers=console,file
  [logger_cloudinit]
  level=DEBUG
  handlers=
  qualname=cloudinit
  [handler_console]
  class=StreamHandler
  level=WARNING
  formatter=line
  args=(sys.stderr,)
  [handler_file]
  class=FileHandler
  level=DEBUG
  formatter=line
  args=('/var/log/cloud-init.log', 'a', 'UTF-8')
  [formatter_line]
  format=%(asctime)s %(filename)s[%(levelname)s]: %(message)s
"""

# This is the equivalent of `cloud-init --all-stages`, which needs cloud-init 24.3. Debian 12 has 22.4.
ALL_STAGES: Final = """\
#!/usr/bin/python3
import sys

from cloudinit.cmd.main import main

STAGES = (["init", "--local"], ["init"], ["modules", "--mode=config"], ["modules", "--mode=final"])
sys.exit(any([main(["cloud-init", *stage]) for stage in STAGES]))
"""

# Run after multi-user.target, like cloud-final.service, because a user data command may wait for any boot unit.
ALL_STAGES_UNIT: Final = """\
[Unit]
Description=cloud-init, all stages in one process
RequiresMountsFor=/var/lib/cloud
After=multi-user.target

[Service]
Type=oneshot
ExecStart=/usr/local/lib/cloud-init/all-stages
RemainAfterExit=yes
TimeoutSec=0
KillMode=process
TasksMax=infinity
StandardOutput=journal+console

[Install]
WantedBy=multi-user.target
"""

JOURNAL: Final = """\
[Journal]
Storage=volatile
RuntimeMaxUse=32M
"""

FILES: Final = {
    "etc/cloud/cloud.cfg": CLOUD_CONFIG,
    "etc/machine-id": "",
    f"etc/systemd/system/{CLOUD_INIT}": ALL_STAGES_UNIT,
    "etc/systemd/journald.conf.d/50-kube-ha.conf": JOURNAL,
    "etc/systemd/system-preset/00-kube-ha.preset": PRESET,
}

REMOVED_FILES: Final = (
    "etc/cloud/cloud.cfg.d/05_logging.cfg",
    # These files come from the build host. The local cloud writes new ones for each machine.
    "etc/hostname",
    "etc/resolv.conf",
)

PROGRAMS: Final = {"usr/local/lib/cloud-init/all-stages": ALL_STAGES}

LINKS: Final = {
    "etc/systemd/system/default.target": "/lib/systemd/system/multi-user.target",
    **{f"etc/systemd/system/{unit}": MASKED for unit in MASKED_UNITS},
    **{f"etc/systemd/system-generators/{generator}": MASKED for generator in MASKED_GENERATORS},
}
