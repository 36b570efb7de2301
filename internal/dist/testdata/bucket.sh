# Continues after the section of docs/service.md on buckets.
# shellcheck shell=bash
mapfile -t settings < <(grep ^AWS_ /etc/klogfs/mirror-s3.conf)
with_bucket() { env "${settings[@]}" "$@"; }
has_first() { with_bucket klogfs cat --key-file /etc/klogfs/backup.key s3://backups/prod orders | grep -x first; }
await has_first
refused 2 'encrypted' with_bucket klogfs cat s3://backups/prod orders

# The other services read the backup.
printf '%s\n' "${settings[@]}" KLOGFS_KEY_FILE=/etc/klogfs/backup.key SOURCE=s3://backups/prod > /etc/klogfs/s3.conf
systemctl start klogfs@s3
grep -x first /mnt/s3/orders-0/values
printf '%s\n' "${settings[@]}" KLOGFS_KEY_FILE=/etc/klogfs/backup.key LOGDIRS=s3://backups/prod 'OPTIONS=--listen 127.0.0.1:0' > /etc/klogfs/serve-s3.conf
systemctl start klogfs-serve@s3
await test -e /var/lib/klogfs-serve/s3/status.json
klogfs cat "kafka://$(grep -m 1 -o '127\.0\.0\.1:[0-9]*' /var/lib/klogfs-serve/s3/status.json)" orders | grep -x first
systemctl stop klogfs@s3 klogfs-serve@s3 klogfs-mirror@s3
[ "$(systemctl show --value -p Result klogfs-mirror@s3)" = success ]

# The timer's service continues it.
echo CHECK_OPTIONS=--quick >> /etc/klogfs/mirror-s3.conf
install -D -m 644 -t /etc/systemd/system/klogfs-backup@s3.service.d /usr/share/klogfs/key.conf
systemctl start klogfs-backup@s3
