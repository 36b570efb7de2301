gone /mnt/audit
has /mnt/audit/logins-0/values automount
await has /mnt/fstab/t-0/values fstab
has /mnt/service/t-0/values service

# All stores were closed at the shutdown.
for point in audit fstab service; do
	await logged "msg=mounted mountPoint=/mnt/$point .*afterCleanShutdown=true" --boot
done

# A cluster that is down doesn't stop the boot, and the journal has the reason.
await systemctl is-failed mnt-down.mount
logged localhost:1 --boot -u mnt-down.mount | grep klogfs:

# Debian's kernel loads the module tcp_diag for a service that may not load modules itself.
echo 'OPTIONS=--listen 127.0.0.1:0' > /etc/klogfs/clients.conf
systemctl start klogfs@clients
address=$(grep -m 1 -o '127\.0\.0\.1:[0-9]*' /mnt/clients/status.json)
klogfs health "$address"
refused 1 'only its own user and root' setpriv --reuid nobody --regid nogroup --clear-groups klogfs health "$address"
