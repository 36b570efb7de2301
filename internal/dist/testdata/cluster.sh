# Continues after the sections of docs/service.md on clusters.
mirrored() { grep -qx "$1" /mnt/prod/orders-0/values && grep -qa "$1" /backup/kafka/orders-0/*.log; }
main() { systemctl show --value -p MainPID "$1"; }
grep -x first /mnt/kafka/orders-0/values
await mirrored first
[ "$(ps -o uid= -p $(main klogfs-mirror@prod))" -gt 0 ]

mount -a # skips what is mounted
useradd --groups klogfs app
su app -c 'echo second >> /mnt/cluster/orders-0/write'
await mirrored second

# The mirror is served by another user, and keeps a commit across the upgrade.
served() { klogfs cat kafka://127.0.0.1:19092 orders | grep -x "$1"; }
await served second
[ "$(ps -o uid= -p $(main klogfs-serve@prod))" -gt 0 ]
refused 1 'only its own user and root' su app -c 'klogfs health 127.0.0.1:19092'
await logged 'client refused.*(app)' -t klogfs
klogfs groups kafka://127.0.0.1:19092 --reset-offsets --group reader --topic orders --to-offset 1 --execute
grep '"sentBytes"' /var/lib/klogfs-serve/prod/status.json

# An upgrade restarts both.
old=$(main klogfs-mirror@prod) old_serve=$(main klogfs-serve@prod)
dpkg -i dist/*.deb
[ "$(main klogfs-mirror@prod)" != "$old" ]
[ "$(main klogfs-serve@prod)" != "$old_serve" ]
klogfs groups kafka://127.0.0.1:19092 --describe --group reader | grep -E 'orders +0 +1 '
echo third >> /mnt/cluster/orders-0/write
await mirrored third
await served third
umount /mnt/cluster

# The mirror gets the settings that only root can read. Its start fails if it can't work.
echo security.protocol=BOGUS | install -m 600 /dev/stdin /etc/klogfs/mirror-prod.properties
refused 1 'Job for klogfs-mirror@prod.service failed' systemctl restart klogfs-mirror@prod
await logged 'security.protocol: must be' -t klogfs

echo CLUSTR=kafka://broker:9092 > /etc/klogfs/mirror-typo.conf
refused 1 'Job for klogfs-mirror@typo.service failed' systemctl start klogfs-mirror@typo
await logged 'unknown key: use CLUSTER'

# A purge stops everything, and keeps the copies.
apt-get purge -y klogfs
[ -z "$(pgrep klogfs)" ]
[ -z "$(find /etc/systemd/system -type l -name 'klogfs*')" ]
grep -qa third /var/lib/klogfs-mirror/prod/orders-0/*.log
