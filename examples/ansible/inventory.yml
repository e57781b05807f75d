# The commands run on the first host. Its root account must be able to log in to the others, for example with a forwarded agent.
picket:
  hosts:
    node1: { ansible_host: 10.20.0.1, bmc: 10.20.51.1 }
    node2: { ansible_host: 10.20.0.2, bmc: 10.20.51.2 }
  vars:
    ansible_user: root
    # The path of the package on each host. Omit it if Picket is installed.
    picket_package: /root/picket_amd64.deb
    bmc_user: admin
    # Encrypt the real one with ansible-vault.
    bmc_password: change-me
    init_options: [--witness, 10.20.0.9]
    # An empty device, or a directory that all hosts mount.
    storage: /dev/sdb
    guests:
      web0: [--memory, 4G, --disk, 20G, --image, /root/debian.qcow2, --ssh-key, /root/.ssh/id_ed25519.pub]
      db0: [--memory, 8G, --disk, 100G, --image, /root/debian.qcow2, --ssh-key, /root/.ssh/id_ed25519.pub, --set, priority=10]
    alerts:
      - [mail, admin@example.com]
    backups: [--to, /mnt/backup, --keep, "daily=7,weekly=4"]
