# shellcheck shell=bash
# After logrotate has renamed a log file, the next message creates a new one.
klogfs mount --create --daemon --log-file /var/log/klogfs/clicks.log /srv/clicks /mnt/clicks
logrotate --force /etc/logrotate.d/klogfs
mkdir /mnt/clicks/topics/clicks
[ "$(grep -l 'topic created' /var/log/klogfs/*)" = /var/log/klogfs/clicks.log ]
[ -s /var/log/klogfs/clicks.log.1 ]
klogfs umount /mnt/clicks
