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

# An upgrade restarts mirrors.
old=$(main klogfs-mirror@prod)
dpkg -i dist/*.deb
[ "$(main klogfs-mirror@prod)" != "$old" ]
echo third >> /mnt/cluster/orders-0/write
await mirrored third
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
